"""A real ext4 on a small loop device that records its writes, and that can fail them."""
import contextlib
import ctypes
import errno
import fcntl
import os
import stat
import struct
import subprocess
import threading
from multiprocessing.managers import BaseManager

import fusepy

BLOCK = 4096
IMAGE_BYTES = 8 << 20
# An entry of the log after which all earlier writes are durable.
FLUSH = "flush"

LOOP_CTL_GET_FREE = 0x4C82
LOOP_CONFIGURE = 0x4C0A
LO_FLAGS_AUTOCLEAR = 4

libc = ctypes.CDLL(None, use_errno=True)


def check(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


@contextlib.contextmanager
def mounted(image, directory):
    """Mounts an image with the default options, which replays its journal."""
    with open("/dev/loop-control") as control:
        device = f"/dev/loop{fcntl.ioctl(control, LOOP_CTL_GET_FREE)}"
    with open(image, "r+b", 0) as file, open(device, "r+b", 0) as loop:
        config = struct.pack("I56xI240x", file.fileno(), LO_FLAGS_AUTOCLEAR)
        fcntl.ioctl(loop, LOOP_CONFIGURE, config)
        check(libc.mount(device.encode(), directory.encode(), b"ext4", 0, None))
    try:
        yield
    finally:
        check(libc.umount(directory.encode()))


def format_image(path):
    """Creates a file system whose journal and tables precede all files. Returns where they end."""
    options = "packed_meta_blocks=1,lazy_itable_init=0,lazy_journal_init=0"
    command = f"mkfs.ext4 -q -T default -b {BLOCK} -m 0 -E {options} {path} {IMAGE_BYTES >> 10}k"
    subprocess.run(command.split(), check=True, stdout=subprocess.DEVNULL)
    layout = subprocess.run(["dumpe2fs", path], check=True, capture_output=True, text=True)
    free_blocks = layout.stdout.rsplit("Free blocks:", 1)[1]
    return int(free_blocks.split("-")[0]) * BLOCK


class RecordingDisk(fusepy.Operations):
    """A FUSE file system with a single file, which backs the loop device."""

    def __init__(self, image):
        self.initial = image
        self.is_ready = threading.Event()
        self.reset()

    def reset(self):
        self.image = bytearray(self.initial)
        # Each entry is FLUSH, or the offset and the contents of one block.
        self.log = []
        self.fails_from = IMAGE_BYTES

    def fail_from(self, offset):
        self.fails_from = offset

    def entries(self):
        return self.log

    def serve(self, directory):
        options = {"foreground": True, "nothreads": True, "direct_io": True, "big_writes": True}
        thread = threading.Thread(target=fusepy.FUSE, args=(self, directory), kwargs=options)
        thread.daemon = True
        thread.start()
        assert self.is_ready.wait(60), "cannot mount a FUSE file system"

    def init(self, path):
        self.is_ready.set()

    def getattr(self, path, handle=None):
        kind = stat.S_IFDIR if path == "/" else stat.S_IFREG
        return {"st_mode": kind | 0o700, "st_nlink": 1, "st_size": IMAGE_BYTES}

    def read(self, path, count, offset, handle):
        return bytes(self.image[offset : offset + count])

    def write(self, path, data, offset, handle):
        if offset >= self.fails_from:
            raise fusepy.FuseOSError(errno.EIO)
        self.image[offset : offset + len(data)] = data
        for start in range(0, len(data), BLOCK):
            self.log.append((offset + start, data[start : start + BLOCK]))
        return len(data)

    def fsync(self, path, is_data_only, handle):
        self.log.append(FLUSH)


class DiskServer(BaseManager):
    """Runs a disk in its own process. One that also used the disk could wait for itself forever."""


DiskServer.register("RecordingDisk", RecordingDisk, exposed=["reset", "fail_from", "entries", "serve"])
