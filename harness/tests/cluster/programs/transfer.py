"""Both sides of the TCP conformance tests. The client prints what it observed to result.txt."""

import os
import socket
import threading
import time

PAYLOAD = bytes(range(256)) * 4096


def receive_all(connection):
    chunks = []
    while chunk := connection.recv(1 << 16):
        chunks.append(chunk)
    return b"".join(chunks)


def echo_after_eof(connection):
    with connection:
        try:
            connection.sendall(receive_all(connection))
        except OSError:
            pass


def exchange(size):
    """Sends bytes, closes its sending side, and describes the response."""
    address = (os.environ["PEER_SERVER_HOST"], int(os.environ["PEER_SERVER_PORT"]))
    start = time.monotonic()
    try:
        with socket.create_connection(address, timeout=float(os.environ["TIMEOUT"])) as connection:
            connection.sendall(PAYLOAD[:size])
            connection.shutdown(socket.SHUT_WR)
            response = receive_all(connection)
    except socket.timeout:
        return "timeout"
    except OSError:
        return "broken"
    if response != PAYLOAD[:size]:
        return "broken" if PAYLOAD.startswith(response) else "corrupt"
    return "echoed" if time.monotonic() - start >= float(os.environ["MIN_S"]) else "too early"


if os.environ["NAME"] == "server":
    server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
    while True:
        threading.Thread(target=echo_after_eof, args=(server.accept()[0],)).start()
with open("result.txt", "w") as result:
    result.write(" ".join(exchange(int(size)) for size in os.environ["SIZES"].split()))
