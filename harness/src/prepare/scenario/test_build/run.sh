# Runs the recorded tests of the project in $1. Each executable also gets the other arguments.
TOP=$1
shift
status=0
for command in "$TOP"/.splitbrain-tests/*/command; do
    if test -f "$command"; then
        (. "$command") </dev/null || status=$?
    else
        echo "no test executable was built"
    fi
done
exit $status
