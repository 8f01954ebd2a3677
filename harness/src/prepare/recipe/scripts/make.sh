# shellcheck shell=sh
# Builds $OUT/node with the Makefile in $MAKE_DIR, if that makes a program of the entry point $1.

# A Makefile does not say which target is the program, so find the one that depends on the entry
# point. The first build replaces any output that was made on another machine.
stamp=$MAKE_DIR/.made
if ! test -f "$stamp" || test -n "$REBUILD"; then
    make -C "$MAKE_DIR" -kB >/dev/null 2>&1
fi
touch "$stamp"
until test "$1" -nt "$stamp"; do touch "$1" || exit; done
make -C "$MAKE_DIR" -ks
status=$?

find . -newer "$stamp" ! -samefile "$1" -type f -perm -u+x ! -name '*.so*' >"$OUT/made"
name=$(basename "${1%.*}")
test "$name" != main || name=$(basename "${1%/*}")
for filter in '' "/$name"; do
    test "$(grep -cF "$filter" "$OUT/made")" = 1 || continue
    program=$(grep -F "$filter" "$OUT/made")
    # A Makefile that names its compiler by a path builds without the race detector.
    if test -z "$REBUILD" || grep -q __tsan_func_entry "$program"; then
        exec cp "$program" "$OUT/node"
    fi
done
exit $status
