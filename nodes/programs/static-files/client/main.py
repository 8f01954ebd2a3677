"""Downloads the files listed in names.txt, and writes the outcome of each to result.txt."""

import http.client
import os
import time
from pathlib import Path
from urllib.parse import quote

HOST = os.environ["PEER_SERVER_HOST"]
PORT = int(os.environ["PEER_SERVER_PORT"])
SILENCE_S = 5
PATIENCE_S = 20


def fetch(name):
    """Returns the status and body of a complete response."""
    connection = http.client.HTTPConnection(HOST, PORT, timeout=SILENCE_S)
    try:
        connection.request("GET", "/" + quote(name))
        response = connection.getresponse()
        # Raises IncompleteRead if the body is shorter than Content-Length.
        return response.status, response.read()
    finally:
        connection.close()


def fetch_patiently(name):
    """Fetches a file, retrying on errors."""
    deadline = time.monotonic() + PATIENCE_S
    while True:
        try:
            return fetch(name)
        except (OSError, http.client.HTTPException):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)


def main():
    downloads = Path("downloads")
    downloads.mkdir(exist_ok=True)
    lines = []
    for name in Path("names.txt").read_text().splitlines():
        status, body = fetch_patiently(name)
        if status == 200:
            (downloads / name).write_bytes(body)
            lines.append(f"{name} 200 {len(body)}")
        else:
            lines.append(f"{name} {status}")
    Path("result.txt").write_text("\n".join(lines) + "\n")


main()
