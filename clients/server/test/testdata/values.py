"""Takes the steps of values.mjs with the blocking or the async client, as its argument says."""

import asyncio
import inspect
import io
import json
import keyword
import math
import sys
from datetime import datetime
from pathlib import Path
from uuid import uuid4

import httpx
from parley_server import AsyncParley, Attachment, Parley, ParleyError, sign_token, verify_webhook

INPUT = json.loads(Path("input.json").read_bytes())
CHAT, KEYS = INPUT["chat"], INPUT["keys"]
CLIENT, HTTP = (Parley, httpx.Client()) if sys.argv[1] == "blocking" else (AsyncParley, httpx.AsyncClient())
SPECIAL = {"$stream": io.BytesIO(b"x"), "$nan": math.nan, "$function": print, "$badTime": datetime.fromisoformat("2020-01-01")}
FILE = {"name": "invoice.txt", "type": "text/plain", "content": b"Total: 7"}


def via(behaviour="pass", **options):
    return CLIENT(**{"url": f"{INPUT['mock']}/{behaviour}", "key": INPUT["key"], "http": HTTP, **options})


def fill(value):
    if isinstance(value, dict):
        return {name: fill(field) for name, field in value.items() if field != "$unset"}
    if isinstance(value, list):
        return [fill(item) for item in value]
    return None if value == "$unset" else SPECIAL.get(value, value)


async def result(value):
    if inspect.isasyncgen(value):
        return await anext(value)
    if inspect.isgenerator(value):
        return next(value)
    return await value if inspect.isawaitable(value) else value


async def outcome(function, /, *arguments, **named):
    try:
        await result(function(*arguments, **named))
    except ParleyError as error:
        return str(error)
    except TypeError as error:  # a missing argument
        return f"TypeError: {error}"
    return "success"


async def run(call, which):
    method = getattr(via("echo" if "sameAs" in call else "pass"), call["method"].replace("-", "_"))
    values = fill(call[which])
    named = {name + "_" * keyword.iskeyword(name): value for part in values[call["segments"] :] for name, value in part.items()}
    return await outcome(method, *values[: call["segments"]], **named)


async def refusals(parley):
    for function, required, optional in [
        (Attachment, FILE, ["width", "height", "duration"]),
        (via, {"url": INPUT["url"], "key": "x"}, ["attempts", "timeout", "deadline"]),
        (sign_token, {"keys": KEYS, "user": "ann"}, ["ttl", "kid", "claims"]),
        (parley.send_file, {"conversation": CHAT, "file": Attachment(**FILE), "from_": "ann"}, ["text", "idempotency_key"]),
        (parley.erase_user, {"user": "nobody"}, []),
    ]:
        for field in {*required, *optional} - {"from_"}:
            for value in [True, [1], object(), io.StringIO("x"), math.nan, *([None] if field in required else [])]:
                yield field, await outcome(function, **{**required, field: value})
    for parts in [None, 7, {"text": "x"}, {"x"}, b"x", print, refusals(parley) if CLIENT is Parley else ["x"]]:
        yield "parts", await outcome(parley.stream_reply, INPUT["untouched"], parts, from_="ann")
    request = {"secrets": "whsec_c2VjcmV0", "body": "[]", "headers": {}}
    for field in request:
        yield field, await outcome(verify_webhook, **{**request, field: None})


async def main(invoice):
    parley, user = via(url=INPUT["url"]), uuid4()
    contents = [invoice, io.BytesIO(FILE["content"]), bytearray(FILE["content"])]
    for content in contents:
        sent = await result(parley.send_file(CHAT, Attachment(**{**FILE, "content": content}), from_="ann", notice=True, text="Paid"))
        await result(parley.edit_any_message(CHAT, sent["seq"], text="Delivered", card={"type": "shop.order", "buyer": user}))
    await result(
        parley.post_message(CHAT, from_="ann", text="Here", card={"type": "location", "latitude": 1, "longitude": 2, "adress": "x"})
    )
    out = {
        "files": len(contents),
        "tokens": {"42": sign_token(KEYS, 42), str(user): sign_token(KEYS, user, claims={"tenant": None})},
        "refused": [refusal async for refusal in refusals(parley)],
        "table": [[await run(call, "arguments"), "sameAs" in call and await run(call, "sameAs")] for call in INPUT["calls"]],
        "slow": await outcome(via("slow", timeout=0.05, deadline=0.05).events, wait=15),
        "down": await outcome(via(url=INPUT["down"], attempts=1).get_stats),
    }
    for fault in ("hang", "trickle"):
        out[fault] = await outcome(via(fault, timeout=3600, deadline=0.2).get_stats)
    print(json.dumps(out))


with Path("invoice.txt").open("rb") as file:
    asyncio.run(main(file))
