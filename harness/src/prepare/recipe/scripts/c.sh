# Builds $OUT/node from the entry point $1. The other arguments are the sources without a `main`.
is_supported() { "$COMPILER" -std="$1" -E -x "$SOURCE_KIND" /dev/null; }
link() { CPATH=$HEADERS "$COMPILER" -O2 -g -I. -o "$OUT/node" "$@" -lm -pthread; }

# The second attempt is for an entry point that includes the other source files.
compile() {
    flag=-std=$1
    shift
    link "$flag" "$@" || { test $# -gt 1 && link "$flag" "$1"; }
}
compile_with_any_standard "$@"
