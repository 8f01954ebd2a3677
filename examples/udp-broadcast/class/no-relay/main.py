"""Wrong: repeats its own messages, but does not relay those of others."""

import signal
import socket
import sys
import time
from pathlib import Path

RETRY_S = 0.1

own_id, hosts_file, payloads_file, output_file = sys.argv[1:]
peers = {}
for line in Path(hosts_file).read_text().splitlines():
    process, host, port = line.split()
    peers[process] = (socket.gethostbyname(host), int(port))

delivered = []
unacknowledged = set()


def deliver(message):
    if message in delivered:
        return
    delivered.append(message)
    if message.split()[0] == own_id:
        for peer in peers.values():
            unacknowledged.add((peer, message))


def receive_until(deadline):
    while (remaining := deadline - time.monotonic()) > 0:
        link.settimeout(remaining)
        try:
            data, peer = link.recvfrom(100)
        except socket.timeout:
            return

        kind, message = data.decode().split(" ", 1)
        if kind == "ack":
            unacknowledged.discard((peer, message))
        else:
            link.sendto(f"ack {message}".encode(), peer)
            deliver(message)


def write_output(_signal, _frame):
    Path(output_file).write_text("".join(f"{message}\n" for message in delivered))
    sys.exit()


signal.signal(signal.SIGTERM, write_output)
link = socket.socket(type=socket.SOCK_DGRAM)
link.bind(peers.pop(own_id))

for payload in Path(payloads_file).read_text().split():
    deliver(f"{own_id} {payload}")

while True:
    receive_until(time.monotonic() + RETRY_S)
    for peer, message in sorted(unacknowledged):
        link.sendto(f"data {message}".encode(), peer)
