# shellcheck shell=sh
# Installs $REQUIREMENTS into $PACKAGES.
mkdir -p "$OUT/new" &&
    "$PYTHON" -m pip install -q --disable-pip-version-check --target "$OUT/new" -r "$REQUIREMENTS" &&
    mv "$OUT/new" "$PACKAGES"
