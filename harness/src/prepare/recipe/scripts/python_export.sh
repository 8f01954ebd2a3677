# shellcheck shell=sh
# Lets the tool in the arguments write the versions of its lock file to $REQUIREMENTS.
"$@" >"$OUT/list" && cp "$OUT/list" "$REQUIREMENTS" && touch "$EXPORTED"
