"""Forwards each request to the server "node"."""

import asyncio
import random


async def handle(reader, writer):
    await reader.readuntil(b"\r\n\r\n")
    upstream, request = await asyncio.open_connection("node", 8080)
    request.write(b"GET / HTTP/1.0\r\n\r\n")
    rest = (await upstream.read()).decode().split("\r\n\r\n")[1]
    caller = writer.get_extra_info("peername")[0]
    writer.write(f"HTTP/1.0 200 OK\r\n\r\nasyncio {random.random()} {caller} {rest}".encode())
    writer.close()


async def main():
    await (await asyncio.start_server(handle, "0.0.0.0", 8080)).serve_forever()


asyncio.run(main())
