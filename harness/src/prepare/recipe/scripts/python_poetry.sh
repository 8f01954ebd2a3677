# shellcheck shell=sh
# Lets Poetry's own library write the dependencies in ./pyproject.toml to $REQUIREMENTS.
"$PYTHON" -m pip install -q --disable-pip-version-check --target "$SCRATCH/poetry" poetry-core || exit
PYTHONPATH=$SCRATCH/poetry "$PYTHON" - >"$OUT/list" <<'END' && cp "$OUT/list" "$REQUIREMENTS"
import sys

# The project's own modules must not replace those of the standard library.
del sys.path[0]
import pathlib
from poetry.core.factory import Factory

for dependency in Factory().create_poetry(pathlib.Path.cwd()).package.requires:
    if not dependency.is_optional():
        print(dependency.to_pep_508())
END
