# Downloads the packages in ./requirements.txt into ./wheels with the interpreter $1.

# pip would run the `setup.py` of a source distribution to learn its dependencies. A wheel can require
# one by its URL despite --only-binary, so pip must not start any process.
"$1" - download -q --disable-pip-version-check --only-binary :all: --dest wheels -r requirements.txt <<'END'
import runpy, sys

def refuse_processes(event, args):
    if event == "subprocess.Popen":
        raise PermissionError("a download must not run code")

sys.addaudithook(refuse_processes)
runpy.run_module("pip", run_name="__main__", alter_sys=True)
END
