# Downloads the packages in ./requirements.txt into ./wheels with the interpreter $1, unless that
# already has all of the modules in $2.
if test $# -gt 1; then
    "$1" -c 'import importlib.util as u, sys; sys.exit(not all(map(u.find_spec, sys.argv[1:])))' $2 && exit
fi

# pip would run the `setup.py` of a source distribution to learn its dependencies.
"$1" -m pip download -q --disable-pip-version-check --only-binary :all: --dest wheels -r requirements.txt
