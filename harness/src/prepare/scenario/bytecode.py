# Compiles the files that `sources` lists. The reader is bytecode.py in the tracer.
import marshal, os
from importlib.util import cache_from_source, source_hash


def has_bytecode(path):
    """Returns whether an installer has compiled the file. Only packages keep their times in a run."""
    try:
        with open(cache_from_source(os.fsdecode(path)), "rb") as file:
            recorded_time = int.from_bytes(file.read(12)[8:], "little")
        return b"/lib/python" in path and recorded_time == int(os.stat(path).st_mtime)
    except OSError:
        return False


os.mkdir("__pycache__")
for path in open("sources", "rb").read().split(b"\0"):
    if has_bytecode(path):
        continue
    try:
        with open(path, "rb") as file:
            source = file.read()
        code = compile(source, "", "exec", dont_inherit=True)
    except (OSError, SyntaxError, ValueError, RecursionError):
        continue
    with open("__pycache__/" + source_hash(source).hex(), "wb") as file:
        file.write(marshal.dumps(code))
