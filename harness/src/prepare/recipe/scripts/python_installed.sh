# shellcheck shell=sh
# Creates $UNNEEDED if $PYTHON already has the modules in $IMPORTS, and their versions meet
# $REQUIREMENTS.
"$PYTHON" - <<'END' || exit 0
import sys

del sys.path[0]
import importlib.util, os

sys.exit(not all(map(importlib.util.find_spec, os.environ["IMPORTS"].split())))
END

# An environment that uv has made has no pip, which alone could compare the versions.
if "$PYTHON" -c 'import pip' 2>/dev/null; then
    PIP_BREAK_SYSTEM_PACKAGES=1 "$PYTHON" -m pip install -q --disable-pip-version-check --dry-run \
        --no-index --report "$OUT/report" -r "$REQUIREMENTS" 2>/dev/null || exit 0
    grep -q '"install": \[\]' "$OUT/report" || exit 0
fi
touch "$UNNEEDED"
