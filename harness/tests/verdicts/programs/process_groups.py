#!/usr/bin/env python3
"""Asserts that process groups and sessions behave as on Linux, and then runs as an echo node."""
import json, os, signal, sys, time


def child(setup=lambda: None):
    pid = os.fork()
    if pid == 0:
        setup()
        time.sleep(60)
        os._exit(0)
    time.sleep(0.05)
    return pid


def fails(error, call, *args):
    try:
        call(*args)
    except error:
        return True


bystander, leader, member, daemon = child(), child(os.setpgrp), child(), child(os.setsid)
os.setpgid(member, leader)
assert [os.getpgid(pid) for pid in (bystander, leader, member, daemon)] == [os.getpgrp(), leader, leader, daemon]
assert (os.getsid(leader), os.getsid(daemon)) == (os.getsid(0), daemon)
assert fails(PermissionError, os.setpgid, member, daemon)
os.killpg(leader, signal.SIGKILL)
time.sleep(0.05)
os.kill(leader, 0)
assert os.waitpid(0, os.WNOHANG) == (0, 0)
assert {os.waitpid(-leader, 0)[0] for _ in range(2)} == {leader, member}
assert fails(ChildProcessError, os.waitpid, -leader, 0)
assert fails(ProcessLookupError, os.killpg, leader, 0)
signal.signal(signal.SIGTERM, signal.SIG_IGN)
os.kill(0, signal.SIGTERM)
assert os.wait() == (bystander, signal.SIGTERM)
assert os.waitpid(daemon, os.WNOHANG) == (0, 0)
os.kill(daemon, signal.SIGKILL)
for m in map(json.loads, sys.stdin):
    b = m["body"]
    body = {"type": b["type"] + "_ok", "in_reply_to": b["msg_id"], "echo": b.get("echo")}
    print(json.dumps({"src": m["dest"], "dest": m["src"], "body": body}), flush=True)
