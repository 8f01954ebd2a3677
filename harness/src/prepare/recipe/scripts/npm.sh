test -d node_modules || npm install --no-audit --no-fund --loglevel=error $OMIT || exit
test -f "$1" || npm run --silent build
