// Streamed replies, against the real server.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Client, Message } from "../src/index.js";
import { Device, shown } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, readable, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start("--stream-timeout", "1h")));
after(() => parley.stop());

/** Every form in which events have shown a message. */
function follow(c: Client, seq: number): Message[] {
  const seen: Message[] = [];
  for (const name of ["messages", "amended"] as const)
    c.on(name, (e) => seen.push(...e.items.filter((m): m is Message => m.type === "message" && m.seq === seq)));
  return seen;
}

test("a reply grows for a reader, for one who joins in the middle, and through a killed server", async () => {
  const [ann, bob] = [await parley.online("ann-grow"), await parley.online("bob-grow")];
  const { id } = await ann.createDirect(bob.user);
  await until("the conversation", () => !!bob.conversation(id));
  bob.watch([id]);
  const first = follow(bob, 1);
  const reply = ann.streamReply(id);
  const write = async (text: string, ...readers: Message[][]) => {
    for (const unit of text.split("")) reply.append(unit); // also halves of characters
    await until("the text so far", () => readers.every((seen) => seen.at(-1)?.text === reply.text && seen.at(-1)!.streaming === true));
  };
  await write("Grüße 👋🏽 ", first);
  assert.equal(await reply.seq, 1);

  const laptop = await parley.online("bob-grow");
  const second = follow(laptop, 1);
  await until("the conversation", () => laptop.conversation(id)?.last === 1);
  await laptop.history(id);
  laptop.watch([id]);
  await write("", second);
  await readable(() => shown(laptop, id), [reply.text]);

  await parley.end("SIGKILL");
  reply.append("שלום ");
  await parley.run();
  await write("and more", first, second);

  await laptop.stopReply(id, 1);
  await until("the stop", () => reply.signal.aborted);
  await reply.finish();
  await reply.finish();
  for (const seen of [first, second]) {
    await until("the end", () => !seen.at(-1)!.streaming);
    assert.ok(seen.every((m) => reply.text.startsWith(m.text!) && !m.editedAt));
    assert.equal(seen.at(-1)!.text, reply.text);
  }
  await assert.rejects(bob.stopReply(id, 1), { code: "too_late" });
  assert.throws(() => reply.append("x"), { code: "too_late" });
});

test("a reply that is too large, deleted or not allowed ends with a code", async () => {
  const [ann, bob] = [await parley.online("ann-codes"), await parley.online("bob-codes")];
  const { id } = await bob.createGroup("g", [ann.user]);
  const large = ann.streamReply(id);
  large.append("kept");
  assert.throws(() => large.append("x".repeat(ann.bodyMax)), { code: "too_large" });
  await large.finish();
  await readable(() => shown(bob, id), ["kept"]);

  const deleted = ann.streamReply(id);
  await bob.deleteForEveryone(id, [await deleted.seq]);
  await until("the refusal", () => deleted.signal.aborted);
  assert.equal((deleted.signal.reason as { code: string }).code, "too_late");
  await assert.rejects(deleted.finish(), { code: "too_late" });

  await bob.removeMembers(id, [ann.user]);
  await assert.rejects(ann.streamReply(id).finish(), { code: "not_member" });
  await eventually(() => ann.drafts(id), []);
});

test("an encrypted conversation gets only the final text, also if encryption starts in the middle", async () => {
  const [ann, bob] = [await new Device(parley, "ann-secret").online(), await new Device(parley, "bob-secret").online()];
  const { id } = await ann.c.createDirect(bob.user);
  const early = ann.c.streamReply(id);
  await early.seq;
  await ann.c.describe(id, { encrypted: true });
  const late = ann.c.streamReply(id);
  assert.equal(await late.seq, 0);
  early.append("secret one");
  late.append("secret two");
  await early.finish();
  await late.finish();
  await readable(async () => (await shown(bob.c, id)).filter(Boolean), ["secret one", "secret two"]);
  assert.deepEqual(
    ann.requests.filter((q) => (q.send ?? q.appendText ?? q.finishText)?.text),
    [],
  );
});

test("closing a client fails its open replies, also one that is starting", async () => {
  const [ann, bob] = [await parley.online("ann-close"), await parley.online("bob-close")];
  const { id } = await ann.createDirect(bob.user);
  const seen = [follow(bob, 1), follow(bob, 2)];
  const open = ann.streamReply(id);
  await open.seq;
  open.append("Half");
  ann.streamReply(id).append("Half");
  await ann.close();
  await until("both ends", () => seen.every((forms) => forms.at(-1)?.failed === true && forms.at(-1)!.text === "Half"));
  await assert.rejects(open.finish());
});
