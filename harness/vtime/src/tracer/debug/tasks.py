# Prints the suspended tasks of asyncio, in the format that CPython uses for threads.
import os, sys

for task in sys.modules["asyncio"].all_tasks() if "asyncio" in sys.modules else ():
    awaited, text = task.get_coro(), ""
    while getattr(awaited, "cr_frame", None):
        frame, awaited = awaited.cr_frame, awaited.cr_await
        text = f'  File "{frame.f_code.co_filename}", line {frame.f_lineno} in {frame.f_code.co_name}\n{text}'
    os.write(2, f"\nTask [{'Lock' if '/asyncio/locks.py' in text else 'suspended'}]:\n{text}".encode())
