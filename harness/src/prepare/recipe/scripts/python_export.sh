# shellcheck shell=sh
# Lets the tool $1 write the versions in its lock file to $REQUIREMENTS.
case $1 in
uv) uv export -q --frozen --offline --no-cache --no-emit-workspace --no-hashes --no-dev ;;
poetry) poetry export --without-hashes --without-urls ;;
esac >"$OUT/list" && cp "$OUT/list" "$REQUIREMENTS" && touch "$EXPORTED"
