"""Checks the output files. Usage: check.py PAYLOADS_DIR CORRECT_ID..."""

import sys
from pathlib import Path

PROCESSES = ["1", "2", "3"]


def messages_of(senders, payloads_dir):
    return {f"{sender} {payload}" for sender in senders for payload in (payloads_dir / f"{sender}.txt").read_text().split()}


def read_deliveries(process):
    path = Path(f"{process}.output")
    if not path.is_file():
        sys.exit(f"Process {process} did not write {path} on SIGTERM.")

    lines = path.read_text(errors="replace").splitlines()
    if len(set(lines)) < len(lines):
        sys.exit(f"No duplication: process {process} delivered a message twice.")
    return set(lines)


def main():
    payloads_dir = Path(sys.argv[1])
    correct = sys.argv[2:]
    deliveries = {process: read_deliveries(process) for process in correct}

    for process, delivered in deliveries.items():
        if invented := delivered - messages_of(PROCESSES, payloads_dir):
            sys.exit(f"No creation: process {process} delivered {min(invented)!r}.")
        if missing := messages_of(correct, payloads_dir) - delivered:
            sys.exit(f"Validity: process {process} never delivered {min(missing)!r}.")

    delivered_by_any = set().union(*deliveries.values())
    for process, delivered in deliveries.items():
        if missing := delivered_by_any - delivered:
            sys.exit(f"Agreement: process {process} alone lacks {min(missing)!r}.")


main()
