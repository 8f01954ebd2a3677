# shellcheck shell=sh
# Lets the modules in the directory $1 import those in $PACKAGES. PYTHONPATH cannot be used, because
# the sandbox of a replay would expose whatever it links to.
for package in "$PACKAGES"/*; do
    test ! -e "$package" || test -e "$1/${package##*/}" || ln -sf "$package" "$1" || exit
done
