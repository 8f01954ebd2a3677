# Records the test executable $1 of the package in the current directory, with its arguments.
set -e
dir=$(pwd -P)
record=$TOP/.splitbrain-tests/package$(printf %s "${dir#"$TOP"}" | sed 's,+,++,g; s,/,+,g')
executable=$record/${1##*/}
mkdir -p "$record"
cp "$1" "$executable"
shift

for word; do
    shift
    case $word in
    # Go deletes the directory of these outputs.
    -test.v=* | -test.coverprofile=* | -test.gocoverdir=*) ;;
    *) set -- "$@" "$word" ;;
    esac
done

# Tests of different packages may have the same name.
package=${dir#"$TOP"}
printf 'echo%s\n' "$(quote "=== PACKAGE ${package#/}")" >"$record/command"
# Only verbose output names the tests that passed.
printf 'cd%s && exec%s "$@"\n' "$(quote "$dir")" "$(quote "$executable" -test.v "$@")" >>"$record/command"
