# shellcheck shell=sh
# Checks that $PYTHON is at least version 3.$MIN_MINOR. Creates $UNNEEDED if all modules in $IMPORTS
# belong to the standard library.
"$PYTHON" -IS - <<'END'
import os, sys

if set(os.environ["IMPORTS"].split()) <= set(getattr(sys, "stdlib_module_names", ())):
    open(os.environ["UNNEEDED"], "w").close()

needed = int(os.environ["MIN_MINOR"])
if sys.version_info[1] < needed:
    sys.exit("the project needs Python 3.%d" % needed)
END
