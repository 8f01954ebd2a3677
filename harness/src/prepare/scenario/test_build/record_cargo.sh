# Records the test executable $1, with its arguments and with the variables that Cargo has set.
set -e
case $1 in
"$CARGO_TARGET_DIR"/*) ;;
# Only rustdoc knows what a documentation test should do, so that runs now.
*) exec "$@" ;;
esac

tests=$TOP/.splitbrain-tests
record=$tests/$(printf %05d $(ls "$tests" | wc -l))
mkdir "$record"
# Tests of different executables may have the same name. The first dependency is the main file.
source=$(sed -n '1s/^.*: \([^ ]*\).*/\1/p' "$1.d" 2>/dev/null) || source=${1##*/}
printf 'echo%s\n' "$(quote "=== TARGET ${source#"$TOP"/}")" >"$record/command"

names=$(env | sed -En 's/^(CARGO|CARGO_(PKG|MANIFEST|BIN)_[-A-Za-z0-9_]*|OUT_DIR|LD_LIBRARY_PATH)=.*/\1/p' | sort)
for name in $names; do
    set -- "$name=$(printenv "$name")" "$@"
done
printf 'cd%s && exec env%s "$@"\n' "$(quote "$(pwd -P)")" "$(quote "$@")" >>"$record/command"
