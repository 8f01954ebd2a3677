#!/usr/bin/python3
"""Runs generated sequences on a real ext4, and prints one line of JSON for each. See `mod.rs`.

Usage, as root: unshare --mount record.py FIRST_SEED COUNT
"""
import contextlib
import errno
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from random import Random

from device import BLOCK, FLUSH, IMAGE_BYTES, DiskServer, format_image, mounted
from sequences import INITIAL_FILES, generate

# The pause after each step. It lets the device finish the writes that the step has started in the
# background, and gives the next change a new timestamp. The kernel has no event for either.
SETTLE_S = 0.012


def describe(directory):
    """Returns the contents of each file in run-length encoding, with `_` for a zero byte."""
    files = {}
    for path in sorted(Path(directory).iterdir()):
        text = "/" if path.is_dir() else path.read_text("latin-1").replace("\0", "_")
        runs = re.finditer(r"(.)\1*", text, re.DOTALL)
        files[path.name] = " ".join(f"{run[1]}{len(run[0])}" for run in runs)
    return files


def sync(path):
    descriptor = os.open(path, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)


def fill():
    """Takes all free blocks."""
    with open("live/filler", "ab") as filler:
        for count in (IMAGE_BYTES, BLOCK):
            try:
                while True:
                    os.posix_fallocate(filler.fileno(), os.path.getsize(filler.name), count)
            except OSError as error:
                assert error.errno == errno.ENOSPC, error


class Recorder:
    def __init__(self, server):
        self.data_start = format_image("image")
        with mounted("image", "live"):
            os.mkdir("live/data")
            Path("live/filler").touch()
            for name, length in INITIAL_FILES.items():
                Path("live/data", name).write_text("x" * length)
        self.initial_image = Path("image").read_bytes()
        self.disk = server.RecordingDisk(self.initial_image)
        self.disk.serve(os.path.abspath("fuse"))
        self.is_full = False

    def execute(self, program, step):
        if step == "commit":
            sync("live")
        elif step == "full":
            self.is_full = True
        elif step == "fail":
            self.disk.fail_from(self.data_start)
        elif step == "heal":
            self.is_full = False
            self.disk.fail_from(IMAGE_BYTES)
            os.truncate("live/filler", 0)
        else:
            if self.is_full:
                fill()
            print(step, file=program.stdin, flush=True)
            return int(program.stdout.readline())
        return 0

    def recover(self, log, survives):
        """Returns the files after a crash at the end of `log`. `survives` decides on each block
        that is still in the cache of the device."""
        flushed = max((index for index, entry in enumerate(log) if entry == FLUSH), default=-1)
        with open("image", "r+b", 0) as image:
            image.write(self.initial_image)
            for index, entry in enumerate(log):
                if entry != FLUSH and (index < flushed or survives()):
                    offset, block = entry
                    os.pwrite(image.fileno(), block, offset)
        with mounted("image", "recovered"):
            return describe("recovered/data")

    def record(self, seed):
        random = Random(seed)
        steps = generate(random)
        results = []
        self.disk.reset()
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        with mounted("fuse/image", "live"):
            # A file that is first read during a transaction counts as a part of it.
            describe("live/data")
            sync("live")
            with subprocess.Popen([os.path.abspath("sequence")], cwd="live/data", **pipes) as program:
                for step in steps:
                    last_start = len(self.disk.entries())
                    results.append(self.execute(program, step))
                    time.sleep(SETTLE_S)
                log = self.disk.entries()

        interrupted = log[: random.randint(last_start, len(log))]
        # The cache of the device is fullest just before a flush.
        if FLUSH in log[last_start:] and random.random() < 0.7:
            interrupted = log[: log.index(FLUSH, last_start)]
        return {
            "steps": steps,
            "results": results,
            "during": self.recover(interrupted, lambda: random.random() < 0.5),
            "after": self.recover(log, lambda: False),
        }


def main():
    first_seed, count = map(int, sys.argv[1:])
    source = Path(__file__).resolve().parent.parent / "programs/sequence.c"
    with tempfile.TemporaryDirectory() as top, contextlib.ExitStack() as cleanup:
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=32m", "tmpfs", top], check=True)
        cleanup.callback(subprocess.run, ["umount", "--lazy", top])
        os.chdir(top)
        for name in ("fuse", "live", "recovered"):
            os.mkdir(name)
        subprocess.run(["cc", "-O1", "-o", "sequence", source], check=True)

        with DiskServer() as server:
            recorder = Recorder(server)
            for seed in range(first_seed, first_seed + count):
                print(json.dumps(recorder.record(seed), separators=(",", ":")), flush=True)


if __name__ == "__main__":
    main()
