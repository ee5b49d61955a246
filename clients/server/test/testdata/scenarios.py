"""Takes the steps of scenarios.mjs with the blocking or the async client, as its argument says."""

import asyncio
import json
import sys
from pathlib import Path

import httpx
from parley_server import AsyncParley, Attachment, Parley, ParleyError, sign_token, verify_webhook

INPUT = json.loads(Path("input.json").read_bytes())
BLOCKING = sys.argv[1] == "blocking"
HTTP = httpx.Client() if BLOCKING else httpx.AsyncClient()
CHAT = "external:a/b ü?%s"


def via(fault):
    return (Parley if BLOCKING else AsyncParley)(f"{INPUT['proxy']}/{fault}", INPUT["key"], http=HTTP)


async def result(call):
    return call if BLOCKING else await call


async def asynchronous(items):
    for item in items:
        yield item


def each(items):
    return asynchronous(items) if BLOCKING else items


def parts(items):
    return items if BLOCKING else asynchronous(items)


async def failure(method, *arguments, **named):
    try:
        await result(method(*arguments, **named))
    except ParleyError as error:
        return error.code + (f" with {len(error.outcomes)} outcomes" if error.outcomes else "")
    except RuntimeError as error:
        return str(error)
    return "none"


def verify(request):
    try:
        return " ".join(event["type"] for event in verify_webhook(**request))
    except ParleyError as error:
        return error.code


def failing():
    yield "half"
    raise RuntimeError("the model failed")


def shown(message):
    return message.get("text", message["kind"])


def old(author):
    return {"from": author, "at": "2024-05-01T12:00:00Z", "text": "old"}


async def features(parley, lossy):
    card = {"type": "poll", "question": "Lunch?", "options": ["Pizza", "Soup"]}
    seq = (await result(parley.post_message(CHAT, from_="ann", text="Lunch?", card=card)))["seq"]
    await result(parley.admin_pin_message(CHAT, seq))
    await result(parley.vote_as(CHAT, seq, "ann", options=[0]))
    await result(lossy.admin_close_poll(CHAT, seq))
    await result(parley.post_message(CHAT, from_="ann", text="When?", thread=seq, thread_only=True))
    pins = (await result(parley.admin_list_pins(CHAT)))["messages"]
    voters = (await result(parley.admin_list_voters(CHAT, seq, option=0)))["users"]
    replies = [shown(reply) async for page in each(parley.admin_get_thread_pages(CHAT, seq)) for reply in page["replies"]]
    return {"pins": len(pins), "voters": voters, "closed": pins[0]["poll"]["closed"], "replies": replies}


async def main():
    errors, feed = {}, []
    out = {"errors": errors, "feed": feed, "webhooks": [verify(request) for request in INPUT["webhooks"]]}
    out["tokens"] = [sign_token(key, "ann") for key in INPUT["keys"]]

    parley, lossy, stepwise = via("none"), via("lose"), via("steps")
    await result(
        lossy.create_conversation_as(kind="group", title="Order", external_id="a/b ü?%s", users=[{"user": "ann"}, {"user": "bob"}])
    )
    await result(lossy.post_message(CHAT, from_="bob", text="once"))
    await result(lossy.post_message(CHAT, from_="shop", notice=True, text="once too"))
    await result(lossy.send_file(CHAT, Attachment("a.txt", "text/plain", b"text"), from_="ann"))
    await result(via("busy").post_message(CHAT, from_="ann", text="waited", idempotency_key="mine"))
    await result(parley.post_message(CHAT, from_="ann", text="waited", idempotency_key="mine"))
    await result(parley.stream_reply(CHAT, parts(["Grü", "ße ", "👍"]), from_="ann"))
    errors["source"] = await failure(parley.stream_reply, CHAT, parts(failing()), from_="ann")

    out["history"] = [shown(message) async for page in each(parley.inspect_messages_pages(CHAT, limit=2)) for message in page["messages"]]
    out["users"] = sorted([user["user"] async for page in each(stepwise.list_users_pages(limit=2)) for user in page["users"]])
    async for page in each(stepwise.events(types=["message.created", "message.edited"], limit=2, wait=1)):
        feed.extend(["gap"] if page["gap"] else [shown(event["data"]) for event in page["events"]])
        if "half" in feed:
            break
    out["exported"] = len([line async for line in each(stepwise.export_user("ann")) if "message" in line])

    errors["unknown"] = await failure(parley.inspect_conversation, "external:none")
    errors["card"] = await failure(parley.post_message, CHAT, from_="ann", text="x", card={"type": "plain"})
    errors["content"] = await failure(parley.send_file, CHAT, Attachment("a.txt", "image/png", b"text"), from_="ann")
    errors["path"] = await failure(parley.admin_remove_member, CHAT, "..")
    errors["html"] = await failure(via("html").suspend_user, "ann")
    errors["export"] = await failure(via("broken").export_user_step, "ann")
    errors["sendAs"] = await failure(parley.send_as, from_="shop", conversation=CHAT, text="x")
    errors["importAfter"] = await failure(lossy.import_messages, CHAT, after=0, messages=[old("ann")])
    errors["import"] = await failure(parley.import_messages, CHAT, partial=True, messages=[old("ann"), old("nobody")])
    errors["update"] = await failure(lossy.update_conversation, CHAT, title="New")
    out["erased"] = (await result(stepwise.erase_user("bob", messages=True)))["deleted"]
    await result(parley.set_controls(CHAT, frozen=True))
    errors["frozen"] = await failure(parley.post_message, CHAT, from_="ann", text="x")
    await result(parley.set_controls(CHAT, frozen=False))
    await result(parley.post_message(CHAT, from_="ann", text="x"))
    out["features"] = await features(parley, lossy)
    try:
        await result(parley.admin_preview_link(url="https://news.example/"))
    except ParleyError as error:
        errors["preview"] = str(error)
    print(json.dumps(out))


asyncio.run(main())
