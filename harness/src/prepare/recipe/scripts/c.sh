# Builds $OUT/node from the entry point $1. The other arguments are the sources without a `main`.
# $CMAKE_DIR or $MAKE_DIR is the directory of the project's own build, if it has one.

if test -n "$CMAKE_DIR"; then
    # The build stays in place, because the program may link to the project's shared libraries.
    build=${OUT%/*}/cmake-$(echo "$CMAKE_DIR" | cksum | cut -d ' ' -f 1)
    cmake -S "$CMAKE_DIR" -B "$build" -G 'Unix Makefiles' -DCMAKE_BUILD_TYPE=RelWithDebInfo >/dev/null || exit
    info=$(grep -rlF "\"$1\"" --include=DependInfo.cmake "$build" | sort | head -n 1)
    if test -n "$info"; then
        cmake --build "$build" --target "$(basename "${info%/*}" .dir)" >/dev/null || exit
        output=$(xargs printf '%s\n' <"${info%/*}/link.txt" | sed -n '/^-o$/{n;p;}')
        cd "${info%/CMakeFiles/*}" && cp "$output" "$OUT/node"
        exit
    fi
elif test -n "$MAKE_DIR"; then
    # A Makefile does not say which target is the program, so find the one that depends on the entry
    # point. The first build replaces any output that was made on another machine.
    stamp=$MAKE_DIR/.made
    test -f "$stamp" -a -z "$REBUILD" || make -C "$MAKE_DIR" -kB >/dev/null 2>&1
    touch "$stamp"
    until test "$1" -nt "$stamp"; do touch "$1" || exit; done
    make -C "$MAKE_DIR" -ks
    find . -newer "$stamp" ! -samefile "$1" -type f -perm -u+x ! -name '*.so*' >"$OUT/made"
    name=$(basename "${1%.*}")
    test "$name" != main || name=$(basename "${1%/*}")
    for filter in '' "/$name"; do
        test "$(grep -cF "$filter" "$OUT/made")" = 1 || continue
        program=$(grep -F "$filter" "$OUT/made")
        # A Makefile that names its compiler by a path builds without the race detector.
        test -z "$REBUILD" || grep -q __tsan_func_entry "$program" && exec cp "$program" "$OUT/node"
    done
fi

# The second attempt is for an entry point that includes the other source files.
compile() { CPATH=$HEADERS $COMPILER -O2 -g -I. -o "$OUT/node" "$@" -lm -pthread; }
compile "$@" || { test $# -gt 1 && compile "$1"; }
