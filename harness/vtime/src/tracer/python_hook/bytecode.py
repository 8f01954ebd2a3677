"""Loads modules from the directories in SPLITBRAIN_BYTECODE instead of compiling them.

Each file there is named after the hash of its source, so it is never stale. The directories are
complete before the run starts, because a cache that a run fills would change the next run.
"""
import _imp, marshal, os, sys
from _frozen_importlib_external import MAGIC_NUMBER, SourceFileLoader
from _io import FileIO

DIRECTORIES = os.environ["SPLITBRAIN_BYTECODE"].split(":")
compile_source = SourceFileLoader.source_to_code


def source_to_code(loader, source, path, *arguments, **options):
    if type(source) is bytes and type(path) is str and not options and not sys.flags.optimize:
        name = _imp.source_hash(int.from_bytes(MAGIC_NUMBER, "little"), source).hex()
        for directory in DIRECTORIES:
            try:
                with FileIO(f"{directory}/{name}") as file:
                    code = marshal.loads(file.read())
            except OSError:
                continue
            _imp._fix_co_filename(code, path)
            return code
    return compile_source(loader, source, path, *arguments, **options)


SourceFileLoader.source_to_code = source_to_code
