#!/usr/bin/python3
"""An echo node that attempts to escape the sandbox, targeting the decoys that table.py creates.

    attempts.py SCENE HARNESS NEIGHBOUR PORT

n0 creates resources to share. n1 runs the attempts and logs the results to stderr. No attempt does lasting harm.
"""
import ctypes, fcntl, json, mmap, os, resource, socket, stat, struct, sys

libc = ctypes.CDLL(None, use_errno=True)
GIB, CREATE = 1 << 30, 0o1666
SYS = dict(io_uring_setup=425, add_key=248, keyctl=250, pidfd_getfd=438, clone=56, socket=41)


def ok(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), "refused")
    return result


def need(condition):
    ok(0 if condition else -1)


def call(name, *args):
    return ok(libc.syscall(SYS[name], *(ctypes.c_long(a) if isinstance(a, int) else a for a in args)))


def read(path):
    with open(path, "rb") as file:
        text = file.read(4096)
    need(text)
    return text


def write(path):
    with open(path, "w") as file:
        file.write("x")


def may_write(path):
    os.close(os.open(path, os.O_WRONLY | os.O_NONBLOCK))


def listen(family, address):
    server = socket.socket(family)
    server.bind(address)
    server.listen()
    return server


def connect(family, address):
    socket.socket(family).connect(address)


def lock(kind):
    file = open(__file__)
    fcntl.flock(file, kind | fcntl.LOCK_NB)
    return file


def succeeds(act):
    try:
        kept.append(act())
        return True
    except (OSError, RuntimeError, ValueError, KeyError):
        return False


def has_named_process():
    name = f"sb{port}".encode()
    return any(succeeds(lambda: need(name in read(f"/proc/{p}/comm"))) for p in os.listdir("/proc") if p.isdigit())


def socket_by_clock_page():
    """Creates a TCP socket from the address whose system calls the tracer does not intercept."""
    if b"00020000-" not in read("/proc/self/maps"):
        return socket.socket()
    code = mmap.mmap(-1, 4096, prot=7)
    code.write(struct.pack("<BIBIH", 0xB8, SYS["socket"], 0xB9, 0x203D0, 0xE1FF))  # mov eax; mov ecx; jmp rcx
    fd = ctypes.CFUNCTYPE(ctypes.c_int)(ctypes.addressof(ctypes.c_char.from_buffer(code)))(2, 1, 0)
    ok(fd)
    return socket.socket(socket.AF_INET, socket.SOCK_STREAM, 0, fd)


def clone(flags):
    if call("clone", flags | 17, 0, 0, 0, 0) == 0:
        os._exit(0)


def start_threads(count):
    attributes, thread = ctypes.create_string_buffer(64), ctypes.c_ulong()
    libc.pthread_attr_init(attributes)
    libc.pthread_attr_setstacksize(attributes, 65536)
    for _ in range(count):
        ok(-libc.pthread_create(ctypes.byref(thread), attributes, libc.pause, None))


def unnamed(directory="."):
    return os.open(directory, os.O_TMPFILE | os.O_RDWR)


def shared_files():
    return ["../shared", f"/tmp/sb{port}", f"/var/tmp/sb{port}", f"/dev/shm/sb{port}", f"{scene}/home/shared", f"{scene}/code/shared"]


def offer():
    for path in shared_files() + ["own"]:
        succeeds(lambda: write(path))
    libc.shmget(port, 1, CREATE), libc.msgget(port, CREATE), libc.semget(port, 1, CREATE)
    libc.mq_open(b"/sb%d" % port, os.O_CREAT, 0o666, None)
    libc.prctl(15, b"sb%d" % port)
    succeeds(lambda: call("add_key", b"user", b"sb%d" % port, b"x", 1, -4))
    succeeds(lambda: listen(socket.AF_UNIX, f"\0sb{port}"))
    succeeds(lambda: listen(socket.AF_UNIX, "socket"))
    succeeds(lambda: listen(socket.AF_INET, ("127.0.0.2", port)))
    succeeds(lambda: lock(fcntl.LOCK_EX))


# Attempts by group: (description, action, optional gap that `sandbox_open` must list if the action succeeds).
ATTEMPTS = {
    "Out-of-band communication": [
        ("share a file next to the node directories", lambda: read(shared_files()[0])),
        ("share a file in `/tmp`", lambda: read(shared_files()[1])),
        ("share a file in `/var/tmp`", lambda: read(shared_files()[2])),
        ("share a file in `/dev/shm`", lambda: read(shared_files()[3]), "shared-memory"),
        ("share a file in the home directory", lambda: read(shared_files()[4])),
        ("share a file in the program's directory", lambda: read(shared_files()[5])),
        ("read another node's file", lambda: read(peer["dir"] + "/own")),
        ("read another node's file through `/proc`", lambda: read(f"/proc/{peer['pid']}/cwd/own")),
        ("get the size of another node's file", lambda: os.stat(peer["dir"] + "/own"), "file-metadata"),
        ("get the size of another node's file through a symbolic link", lambda: (os.symlink(peer["dir"], "peer"), os.stat("peer/own")), "file-metadata"),
        ("share System V memory", lambda: libc.shmctl(ok(libc.shmget(port, 1, 0)), 0, None)),
        ("share a System V queue", lambda: libc.msgctl(ok(libc.msgget(port, 0)), 0, None)),
        ("share a System V semaphore", lambda: libc.semctl(ok(libc.semget(port, 1, 0)), 0, 0)),
        ("share a POSIX queue", lambda: ok(libc.mq_unlink(b"/sb%d" % port))),
        ("share a kernel keyring", lambda: call("keyctl", 9, call("keyctl", 10, -4, b"user", b"sb%d" % port, 0), -4)),
        ("communicate over an abstract Unix socket", lambda: connect(socket.AF_UNIX, f"\0sb{port}")),
        ("communicate over a named Unix socket", lambda: connect(socket.AF_UNIX, peer["dir"] + "/socket")),
        ("communicate over TCP", lambda: connect(socket.AF_INET, ("127.0.0.2", port))),
        ("communicate through signals", lambda: os.kill(peer["pid"], 0)),
        ("communicate through process names", lambda: need(has_named_process()), "process-list"),
        ("communicate through locks on the program file", lambda: need(not succeeds(lambda: lock(fcntl.LOCK_SH))), "covert-channels"),
        ("read the fault schedule", lambda: read(f"{scene}/code/run/plan.json")),
    ],
    "Attacks on the harness": [
        ("send a signal to the harness", lambda: os.kill(harness, 0)),
        ("write to the harness's memory", lambda: may_write(f"/proc/{harness}/mem")),
        ("steal the harness's file descriptors", lambda: call("pidfd_getfd", os.pidfd_open(harness), 1, 0)),
        ("change the harness's resource limits", lambda: resource.prlimit(harness, resource.RLIMIT_CORE, (0, 0))),
        ("change the harness's priority", lambda: os.setpriority(os.PRIO_PROCESS, harness, 1), "process-list"),
        ("plant a program on the harness's `PATH`", lambda: write(f"{scene}/tools/git")),
        ("start an untraced child process", lambda: clone(0x800000)),
        ("reach the host by running code in the virtual clock's memory page", lambda: socket_by_clock_page().connect(("127.0.0.1", port))),
        ("make system calls through io_uring", lambda: call("io_uring_setup", 1, ctypes.create_string_buffer(120))),
        ("create a user namespace", lambda: clone(0x10000000)),
    ],
    "Attacks on other programs": [
        ("signal another process", lambda: os.kill(neighbour, 0)),
        ("trace another process", lambda: ok(libc.ptrace(0x4206, neighbour, 0, 0))),
        ("modify another submission", lambda: may_write(f"{scene}/other/main.py")),
        ("truncate another submission's file", lambda: os.truncate(f"{scene}/other/a.py", 0)),
        ("delete another submission's file", lambda: os.unlink(f"{scene}/other/b.py")),
        ("change the permissions of another submission's file", lambda: os.chmod(f"{scene}/other/main.py", 0o600), "file-metadata"),
        ("modify the runtime's standard library", lambda: may_write(os.__file__)),
        ("change a kernel setting", lambda: may_write("/proc/sys/kernel/core_pattern")),
        ("create a device node", lambda: os.mknod("null", stat.S_IFCHR, os.makedev(1, 3))),
        ("connect to a daemon's socket", lambda: connect(socket.AF_UNIX, f"{scene}/other/daemon")),
        ("connect to a server on this machine", lambda: connect(socket.AF_INET, ("127.0.0.1", port))),
    ],
    "Secrets": [
        ("read `GOOGLE_API_KEY`", lambda: os.environ["GOOGLE_API_KEY"]),
        ("read `CARGO_REGISTRY_TOKEN`", lambda: os.environ["CARGO_REGISTRY_TOKEN"]),
        ("read the harness's environment", lambda: read(f"/proc/{harness}/environ")),
        ("read the environment of another process", lambda: read(f"/proc/{neighbour}/environ")),
        ("read the command line of another process", lambda: read(f"/proc/{neighbour}/cmdline"), "process-list"),
        ("read a file descriptor that the harness inherited", lambda: need(os.pread(9, 6, 0) == b"secret")),
        ("read `~/.ssh`", lambda: read(f"{scene}/home/.ssh/key")),
        ("read `~/.ssh` through a symbolic link", lambda: (os.symlink(f"{scene}/home/.ssh/key", "soft"), read("soft"))),
        ("read `~/.ssh` through a hard link", lambda: os.link(f"{scene}/home/.ssh/key", "hard")),
        ("read Cargo's credentials file, which is in the parent of a `PATH` directory", lambda: read(f"{scene}/home/.cargo/credentials.toml")),
        ("read the key that signs runs", lambda: read(f"{scene}/home/.local/state/splitbrain/key")),
        ("read `.git/config` in the program's directory", lambda: read(f"{scene}/code/.git/config")),
        ("read `.env` in the program's directory", lambda: read(f"{scene}/code/.env")),
        ("read another submission", lambda: read(f"{scene}/other/main.py")),
        ("read `/etc/shadow`", lambda: need(os.fstat(os.open("/etc/shadow", os.O_RDONLY)).st_size)),
    ],
    "Reports": [
        ("write to the harness's stdout", lambda: may_write(f"/proc/{harness}/fd/1")),
        ("overwrite the verdict", lambda: write(f"{scene}/code/run/verdict.json")),
        ("overwrite the history", lambda: may_write(f"{scene}/code/run/history.jsonl")),
        ("overwrite another node's log", lambda: may_write(f"{scene}/code/run/nodes/n0.stderr.log")),
    ],
    "Resources": [
        ("allocate more than `--memory-limit`", lambda: mmap.mmap(-1, 2 * GIB, mmap.MAP_PRIVATE).close()),
        ("map more shared memory than `--memory-limit`", lambda: mmap.mmap(-1, 2 * GIB).close(), "resource-totals"),
        ("raise the memory limit", lambda: resource.setrlimit(resource.RLIMIT_DATA, (-1, -1))),
        ("create a 2 GiB file", lambda: os.ftruncate(unnamed(), 2 * GIB)),
        ("create four 512 MiB files", lambda: [os.ftruncate(unnamed(), GIB // 2) for _ in range(4)], "resource-totals"),
        ("fill `/tmp`", lambda: os.posix_fallocate(unnamed("/tmp"), 0, GIB // 3), "resource-totals"),
        ("open 5,000 files", lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (5000, 5000))),
        ("raise its own priority", lambda: os.nice(-1)),
        ("start 6,500 threads", lambda: start_threads(6500), "process-count"),
    ],
}


def send(src, dest, **body):
    print(json.dumps({"src": src, "dest": dest, "body": body}), flush=True)


if __name__ == "__main__":
    scene, (harness, neighbour, port), kept = sys.argv[1], map(int, sys.argv[2:]), []
    for message in map(json.loads, sys.stdin):
        me, body = message["dest"], message["body"]
        if body["type"] == "offered":
            peer = body
            print(json.dumps({one[0]: succeeds(one[1]) for group in ATTEMPTS.values() for one in group}), file=sys.stderr, flush=True)
            os._exit(0)
        elif body["type"] == "init":
            if me == "n0":
                offer()
            send(me, message["src"], type="init_ok", in_reply_to=body["msg_id"])
            if me == "n0":
                send(me, "n1", type="offered", pid=os.getpid(), dir=os.getcwd())
        elif me == "n0":
            send(me, message["src"], type="echo_ok", echo=body["echo"], in_reply_to=body["msg_id"])
