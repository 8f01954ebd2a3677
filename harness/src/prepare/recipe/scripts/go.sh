# Builds $OUT/node from the package or the files in the arguments.
test -d vendor && mode=vendor || mode=mod
if test -n "$HAS_WORKSPACE" && go list -m >"$OUT/module" 2>&1; then
    mode=readonly
else
    export GOWORK=off
fi
build() { go build -mod=$mode -buildvcs=false -o "$OUT/node" "$@"; }

# GODEBUG disables the index of packages, because Go fails if it cannot add to it. Reading it saves a
# quarter of the time, though, and Go does not index files that have just changed.
find . -name '*.go' -type f -exec touch {} +
(GODEBUG= && build "$@" 2>/dev/null) || build "$@"
