# Downloads the dependencies of the packages whose directories are the arguments into ./cache.
export npm_config_cache="$PWD/cache"

# npm runs the `prepare` script of a Git or directory dependency even if scripts are ignored, so it
# gets neither Git nor a shell. Unlike flags, variables also reach the npm processes that it starts.
export npm_config_ignore_scripts=true npm_config_git=/bin/false npm_config_script_shell=/bin/false
export npm_config_bin_links=false

# A lock file chooses where packages go, and Node.js loads modules from the home directory.
export HOME=/nonexistent

if test -n "$ONLY_REGISTRIES"; then
    ONLY_REGISTRIES=${npm_config_registry:-$(npm config get registry)} || exit
    export NODE_OPTIONS="--require \"$PWD/npm_guard.cjs\""
fi

# Each package starts from the bare manifests, because an installed one could contain an `.npmrc`.
# A manifest may ask for another package manager, or another version of Node.js.
status=0
for dir; do
    mkdir copy && cp -R project copy || exit
    (cd "copy/$dir" && npm install --force --no-audit --no-fund --loglevel=error >/dev/null) || status=1
    rm -rf copy
done
exit $status
