# Prints each module in the arguments that cannot be imported.
import importlib
import sys

for name in sys.argv[1:]:
    try:
        importlib.import_module(name)
    except (Exception, SystemExit):
        print("\n" + name)
