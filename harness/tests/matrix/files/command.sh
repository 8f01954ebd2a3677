# Usage: command.sh COMMAND [FLAGS]. Runs a command for flags.txt in a new directory, and lists the results there.
#
# MODE is the behavior of probe.sh, and OPTIONS are those of its workload. With SUBJECT=scenario, store.py runs instead,
# with the bug BUG. ARGS replaces the usual arguments, and FILTER selects lines of the output.
command=$1
shift
export PROBE=1 COLUMNS=200
rm -rf work
mkdir -p secret work/empty work/class
sed "s/MODE/${MODE:-wrong}/; s|SECRET|$PWD/secret|" probe.sh >work/probe.sh
sed s/MODE/wrong/ probe.sh >work/wrong.sh
sed "s/BUG/${BUG:-invents}/" stdio.toml >work/s.toml
cp store.py ./*.edn work
cd work || exit
printf '#!/bin/sh\nexec sleep 2\n' >slow.sh
chmod +x ./*.sh
cp probe.sh class/ada.sh
echo "'ada.sh'.build = 'false'" >overrides.toml
printf '%s\n' "workload.extends = 'echo'" '[options]' node_count=1 time_limit=1 "$OPTIONS" >w.toml
if [ "$SUBJECT" = scenario ]; then
    file=s.toml key=scenario program='--dir .' entry="dir = '.'"
else
    file=w.toml key=workload program='--bin ./probe.sh' entry="bin = './probe.sh'"
fi
item() { printf "[[item]]\nid = '$1'\nkind = 'run'\nseeds = 1\n$key = '$file'\n"; }
{ echo "suite = { name = 's', title = 't' }" && item a; } >suite.toml
{ cat suite.toml && item b; } >two.toml
echo "campaign = { name = 'c', seeds = 2 }
program = [{ name = 'p', $entry }]
run = [{ workload = '$file' }]" >campaign.toml

case $command in
    replay | shrink | blame | log | debug | report | list | prune) splitbrain test -w $file $program --seed 1 >/dev/null 2>&1 ;;
esac
find runs -exec touch -d 2020-01-01 {} + 2>/dev/null
case $command in
    test) args="-w $file $program --seed 1" ;;
    grade) args="suite.toml $program --seed 1" ;;
    campaign) args='campaign.toml --jobs 1' ;;
    check-suite) args="suite.toml $program --seed 1 --variant slow-start" ;;
    shrink | blame) args='--max-runs 2' ;;
    debug) args='--with shell' && export SHELL=true ;;
    check) args='stale.edn --model cas-register' ;;
    list) args=runs ;;
    prune) mv runs/w/2* runs/w/20200101T000000-1 && args='--keep 9' ;;
    explain) args=echo ;;
esac
splitbrain "$command" ${ARGS:-$args} "$@" >../output 2>&1
status=$?
grep -e "${FILTER:-.}" ../output
ls -d out runs/*/2* 2>/dev/null
exit $status
