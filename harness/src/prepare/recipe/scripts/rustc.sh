# shellcheck shell=sh
# Builds $OUT/node from the file $1.
export STANDARDS
STANDARDS=$(rustc --help | grep -e --edition | grep -oE '20[0-9]{2}' | sort -ru)
is_supported() { rustc --edition "$1" --print sysroot; }
compile() { rustc --edition "$1" -O -g --cap-lints warn --crate-name node -o "$OUT/node" "$2"; }
compile_with_any_standard "$1"
