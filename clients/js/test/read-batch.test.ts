// Many unread chats are read in batches, against a scripted server.
import assert from "node:assert/strict";
import { test } from "node:test";
import { toHex } from "../src/wire/bytes.js";
import { message, room, state, withFake } from "./fake.js";
import { until } from "./wait.js";

test(
  "a chat on screen is read first, and what a batch leaves out is read again",
  withFake(async (fake) => {
    const states = Array.from({ length: 60 }, (_, i) => state({ n: i + 1, last: 1, ordinal: 1 }));
    const { c, s } = await fake.online(states);
    const page = { last: 1, from: 1, to: 1, items: [{ message: message(1) }] };
    const batch = (n: number) => until("a batch", () => s.seen.filter((q) => q.readBatch)[n]);
    const alone = (n: number) => until("a read", () => s.seen.find((q) => q.history && toHex(q.history.conversation) === room(n)));
    c.previews([room(60)]);
    s.reply(await alone(1), { page });
    const first = await batch(0);
    const { reads } = first.readBatch!;
    assert.equal(toHex(reads[0]!.history!.conversation), room(60));
    s.reply(first, { readResults: { results: [{ page }, {}] } });
    await until("the preview", () => c.conversation(room(60))!.preview);
    await alone(5);
    assert.deepEqual((await batch(1)).readBatch!.reads, reads.slice(2));
    s.reply(await batch(1), { error: { code: 1001 } });
    s.reply(await alone(5), { page });
    const next = await batch(2);
    assert.equal(s.seen.filter((q) => q.history).length, 5, "an overloaded server gets no single reads in place of a batch");
    s.reply(next, { error: { code: 2000 } });
    await alone(59);
  }),
);
