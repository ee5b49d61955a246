// Markdown messages and failed replies, against the real server.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Client } from "../src/index.js";
import { Device, messages, shown } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, readable, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

/** The newest message's text, followed by the names of its marks. */
async function newest(c: Client, id: string): Promise<unknown[]> {
  const m = (await messages(c, id)).at(-1);
  return [m?.text, ...(["markdown", "streaming", "failed", "forwarded"] as const).filter((mark) => m?.[mark])];
}

test("a Markdown reply reaches a late watcher, fails, and is retried once by the user who asked", async () => {
  const [ann, bot] = [await parley.online("ann"), await parley.online("bot")];
  const { id } = await ann.createDirect(bot.user);
  await ann.send(id, "Why?", { mentions: [bot.user] });
  await until("the question", () => bot.conversation(id)?.last === 1);
  const reply = bot.streamReply(id, { markdown: true });
  reply.append("# Half");
  await reply.seq;
  ann.watch([id]);
  await eventually(() => newest(ann, id), ["# Half", "markdown", "streaming"]);
  await assert.rejects(ann.retryReply(id, 2), { code: "bad_request" });
  await reply.fail();
  await reply.finish();
  for (const c of [ann, bot]) await eventually(() => newest(c, id), ["# Half", "markdown", "failed"]);
  await eventually(() => ann.conversation(id)?.preview?.failed, true);

  await assert.rejects(bot.retryReply(id, 2), { code: "not_allowed" });
  const retry = await ann.retryReply(id, 2);
  assert.deepEqual([retry.text, retry.mentions], ["Why?", [bot.user]]);
  assert.equal((await ann.retryReply(id, 2)).id, retry.id);
  await bot.edit(id, 2, "# Whole");
  await readable(() => shown(ann, id), ["Why?", "# Whole", "Why?"]);
  assert.ok((await messages(ann, id)).every((m) => !m.failed));
  assert.equal((await ann.forward(id, 2, id)).markdown, true);
  await eventually(() => newest(bot, id), ["# Whole", "markdown", "forwarded"]);
  await assert.rejects(ann.send(id, { kind: "image", data: new Uint8Array(1) }, { markdown: true }), { code: "bad_request" });
});

test("in an encrypted conversation Markdown is inside the ciphertext, and a failed reply sends nothing", async () => {
  const [cem, bot] = [await new Device(parley, "cem").online(), await new Device(parley, "secret-bot").online()];
  const { id } = await bot.c.createDirect(cem.user, { encrypted: true });
  const [failed, whole] = [bot.c.streamReply(id), bot.c.streamReply(id, { markdown: true })];
  failed.append("half");
  await failed.fail();
  await failed.finish();
  await whole.finish("# Whole");
  await until("the conversation", () => !!cem.c.conversation(id));
  await eventually(() => newest(cem.c, id), ["# Whole", "markdown"]);
  assert.deepEqual(await shown(cem.c, id), ["# Whole"]);
  assert.ok(!bot.requests.some((q) => q.send?.markdown));
});
