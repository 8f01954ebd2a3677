# shellcheck shell=sh
# Installs the versions in ./pnpm-lock.yaml. After a failure, npm starts from what was there before.
test -e node_modules && is_new= || is_new=1
export pnpm_config_strict_dep_builds=false pnpm_config_pm_on_fail=ignore pnpm_config_confirm_modules_purge=false
pnpm install --frozen-lockfile --loglevel=error && exit
test -z "$is_new" || rm -rf node_modules
exit 1
