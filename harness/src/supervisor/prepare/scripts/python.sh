# Checks that $PYTHON is at least version 3.$MIN_MINOR. If one of the modules in $IMPORTS is missing,
# installs the lines of $REQUIREMENTS into $PACKAGES.
minor=$("$PYTHON" -c 'import sys; print(sys.version_info[1])') || exit
if test "$minor" -lt "$MIN_MINOR"; then
    echo "Python is too old: the project needs 3.$MIN_MINOR, and $PYTHON is 3.$minor" >&2
    exit 1
fi
test -n "$REQUIREMENTS" && ! test -d "$PACKAGES" || exit 0
"$PYTHON" -c 'import importlib.util as u, sys; sys.exit(not all(map(u.find_spec, sys.argv[1:])))' $IMPORTS && exit
printf '%s\n' "$REQUIREMENTS" >.requirements
"$PYTHON" -m pip install -q --disable-pip-version-check --target "$OUT/new" -r .requirements ||
    { echo "pip could not resolve the dependencies" >&2; exit 1; }
mkdir -p "$OUT/new" && mv "$OUT/new" "$PACKAGES"
