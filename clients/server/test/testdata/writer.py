"""Streams replies from standard input, as ../writers.mjs describes. The argument chooses the client."""

import asyncio
import os
import signal
import sys
from contextlib import contextmanager

from parley_server import AsyncParley, Parley, ParleyError

OPTIONS = {"url": os.environ["PARLEY_URL"], "key": os.environ["PARLEY_KEY"], "attempts": 1}


def part_of(line):
    if line == "!throw\n":
        raise RuntimeError("source")
    if line == "!echo\n":
        print("echo")
        return ""
    return {} if line == "!wrong\n" else line[:-1]


def arguments_of(line):
    _, chat, *key = line.split()
    return {"conversation": chat, "from_": "bot", "idempotency_key": key[0] if key else None}


@contextmanager
def reported():
    try:
        yield
        print("ok")
    except ParleyError as error:
        print(error.code)
    except RuntimeError as error:
        print(error)
    except KeyboardInterrupt, asyncio.CancelledError:
        print("cancelled")


def blocking():
    def interrupt(*_):
        print("signal")
        raise KeyboardInterrupt

    signal.signal(signal.SIGINT, interrupt)
    parley = Parley(**OPTIONS)
    for line in sys.stdin:
        if line.startswith("!start "):
            with reported():
                parley.stream_reply(parts=map(part_of, iter(sys.stdin.readline, "!end\n")), **arguments_of(line))


async def asynchronous():
    async def parts():
        while (line := await lines.readline()) != b"!end\n":
            yield part_of(line.decode())

    def interrupt():
        call.cancel()  # as asyncio.wait_for does
        print("signal")

    loop, lines, parley = asyncio.get_running_loop(), asyncio.StreamReader(), AsyncParley(**OPTIONS)
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    loop.add_signal_handler(signal.SIGINT, interrupt)
    async for line in lines:
        if line.startswith(b"!start "):
            call = asyncio.create_task(parley.stream_reply(parts=parts(), **arguments_of(line.decode())))
            with reported():
                await call


if sys.argv[1] == "blocking":
    blocking()
else:
    asyncio.run(asynchronous())
