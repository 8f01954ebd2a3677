# Checks that $PYTHON is at least version 3.$MIN_MINOR. If one of the modules in $IMPORTS is missing,
# installs the lines of $REQUIREMENTS into $PACKAGES. $1 is the directory of the entry point.
minor=$("$PYTHON" -c 'import sys; print(sys.version_info[1])') || exit
if test "$minor" -lt "$MIN_MINOR"; then
    echo "Python is too old: the project needs 3.$MIN_MINOR, and $PYTHON is 3.$minor" >&2
    exit 1
fi
test -n "$REQUIREMENTS" || exit 0
if ! test -d "$PACKAGES"; then
    "$PYTHON" -c 'import importlib.util as u, sys; sys.exit(not all(map(u.find_spec, sys.argv[1:])))' $IMPORTS && exit
    printf '%s\n' "$REQUIREMENTS" >.requirements
    "$PYTHON" -m pip install -q --disable-pip-version-check --target "$OUT/new" -r .requirements ||
        { echo "pip could not resolve the dependencies" >&2; exit 1; }
    mkdir -p "$OUT/new" && mv "$OUT/new" "$PACKAGES" || exit
fi

# PYTHONPATH cannot be used, because the sandbox of a replay would expose whatever it links to.
for package in "$PACKAGES"/*; do
    test -e "$1/${package##*/}" || ln -sf "$package" "$1" || exit
done
