# shellcheck shell=sh
# Downloads the versions in ./packages into ./store. The build reports it if pnpm is not installed.
command -v pnpm >/dev/null || exit 0

# A mirror for npm serves pnpm too.
test -z "${npm_config_registry-}" || set -- --registry "$npm_config_registry"
xargs -r pnpm store add --store-dir "$PWD/store" "$@" <packages >/dev/null
