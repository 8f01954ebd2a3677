"""Does the kind of work that the argument names, and prints how long it took."""
import asyncio
import queue
import sys
import threading
import time


def handovers():
    count = 25_000
    slot = queue.Queue(1)

    def produce():
        for item in range(count):
            slot.put(item)

    threading.Thread(target=produce).start()
    for _ in range(count):
        slot.get()


def clock():
    for _ in range(2_000_000):
        time.time()
        time.monotonic()


async def take_turns():
    for _ in range(100_000):
        await asyncio.sleep(0)


def allocate(count, size):
    for _ in range(count):
        bytearray(size)


KINDS = {
    "handovers": handovers,
    "clock": clock,
    "loop": lambda: asyncio.run(take_turns()),
    "small": lambda: allocate(2_000_000, 64),
    "large": lambda: allocate(100, 16 << 20),
}
start = time.monotonic()
KINDS[sys.argv[1]]()
print(time.monotonic() - start)
