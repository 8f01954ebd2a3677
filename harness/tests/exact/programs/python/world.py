"""An echo node that reports what it can observe of its files, its user and its host."""
import ctypes, json, mmap, os, resource, shutil, socket, subprocess, sys


def describe(path):
    it = os.stat(path)
    return [os.path.realpath(path), *it, it.st_mtime_ns, it.st_blocks, it.st_blksize]


def files():
    """Uses absolute paths, which exist only in the tracer."""
    top = os.path.abspath("data")
    os.makedirs(top + "/empty")
    os.chdir(top)
    for number in range(1500):
        os.mknod(f"{top}/{number * 7919 % 1500}")
    os.symlink(top + "/1", top + "/link")
    os.rename(top + "/2", top + "/renamed")
    shutil.copy2(os.path.relpath(__file__), top + "/link")
    with socket.create_server(top + "/socket", family=socket.AF_UNIX):
        socket.socket(socket.AF_UNIX).connect(top + "/socket")
    seen = [os.listdir(), os.readlink("link"), describe("link"), describe("."), os.statvfs(top)]
    assert len(seen[0]) == 1503 and seen[1] == top + "/1"
    os.chdir("..")
    shutil.rmtree(top)
    return seen


def mapped_times():
    """The kernel changes the time at the first store after each writeback, but not on tmpfs."""
    file = os.open("mapped", os.O_RDWR | os.O_CREAT)
    os.ftruncate(file, 4096)
    page, before = mmap.mmap(file, 0), describe("mapped")
    os.times()  # Advances the clock.
    page[0] = 1
    assert describe("mapped") == before
    return before


def shared_memory():
    libc, create = ctypes.CDLL(None), 0o3600
    ids = [libc.shmget(5432, 64, flags) for flags in (0, create, create, 0)]
    assert ids == [-1, 0, -1, 0] and libc.shmat(0, None, 0) != -1 and libc.shmat(1, None, 0) == -1
    return ids


SHELL = 'id; pwd -P; ls -lfi "$0"; head -c 8 </dev/urandom | od; cat /proc/sys/kernel/hostname'
here = os.path.dirname(__file__)
world = [
    [sys.argv, describe(__file__), describe(here), files(), mapped_times(), shared_memory()],
    [os.getresuid(), os.getgroups(), os.uname(), resource.getrlimit(resource.RLIMIT_NOFILE)],
    os.pread(os.open("/dev/urandom", os.O_RDONLY), 8, 0).hex(),
    subprocess.check_output(["sh", "-c", SHELL, __file__], text=True),
]
for message in map(json.loads, sys.stdin):
    body = message["body"]
    body.update(type=body["type"] + "_ok", in_reply_to=body["msg_id"], world=world)
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
