// The search for a date or a mention, times, typing and the sign for reactions, without a browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const files = ["messages/find-message", "base/format", "base/i18n", "base/may", "../../js/src/amend", "../../js/src/core/last-reaction"];
const { outputFiles } = await build({
  stdin: {
    contents: files.map((name) => `export * from "./${name}.ts";`).join("\n"),
    resolveDir: fileURLToPath(new URL("../src", import.meta.url)),
  },
  bundle: true,
  format: "esm",
  write: false,
});
const bundle = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);
const { amend, clockTime, firstSince, mayType, noteReaction, setLanguage } = bundle;

const last = 1_000_000;

/** Reads a history in which message n was sent at the time 10n. An offline device holds it from `heldFrom` on. */
function reader({ visible = () => true, heldFrom = 1 }) {
  return async ({ before, after, limit }) => {
    const [wanted, to] = before ? [before - limit, before - 1] : [after + 1, Math.min(after + limit, last)];
    const from = Math.min(Math.max(wanted, heldFrom), to + 1);
    const seqs = Array.from({ length: to - from + 1 }, (_, i) => from + i).filter(visible);
    const items = seqs.map((seq) => ({ type: "message", kind: "text", seq, at: new Date(10 * seq) }));
    return { items, from, to, after: to < last, partial: from > wanted };
  };
}

const gap = { visible: (seq) => seq < 5_000 || seq > 900_000 };
for (const [name, history, time, want] of [
  ["the time of a message", {}, 1_234_560, 123_456],
  ["a time between two messages", {}, 1_234_561, 123_457],
  ["the start", {}, -Infinity, 1],
  ["a time after the last message", {}, 10 * last + 1, undefined],
  ["a time before the user joined", { visible: (seq) => seq > last - 3 }, 50, last - 2],
  ["a time before an absence", { visible: (seq) => seq < 200_000 || seq > 900_000 }, 770, 77],
  ["a time before a very long absence", gap, 770, 77],
  ["a time during an absence", gap, 5_000_000, 900_001],
  ["a cleared chat", { visible: () => false }, 50, undefined],
  ["a time that an offline device holds", { heldFrom: last - 300 }, 10 * (last - 200), last - 200],
]) {
  test(`a jump to ${name}`, async () => assert.equal((await firstSince(reader(history), last, time)).seq, want));
}

test("a jump that stops early says so, and continues to the first message", async () => {
  assert.equal((await firstSince(reader({}), last, 50)).more, undefined);
  let result = await firstSince(reader({ visible: (seq) => seq === 12_345 || seq === 40_000 }), 40_000, 50);
  assert.equal(result.seq, 40_000);
  while (result.more) result = await result.more();
  assert.equal(result.seq, 12_345);
});

test("offline, a search of messages that the device lacks fails", async () => {
  const read = reader({ heldFrom: last - 300 });
  await assert.rejects(firstSince(read, last, 50), { code: "network" });
});

test("only a 24-hour clock has a leading zero", async () => {
  for (const [locale, want] of Object.entries({
    "en-US": /^9:40\sAM$/,
    "en-AU": /^9:40\sam$/,
    "ar-EG": /^٩:٤٠/,
    "en-GB": /^09:40$/,
    de: /^09:40$/,
  })) {
    await setLanguage(locale);
    assert.match(clockTime(new Date(2020, 0, 1, 9, 40).getTime()), want);
  }
});

for (const [name, change, want] of [
  ["a member", {}, true],
  ["a user, while the members are unknown", { members: undefined }, true],
  ["a member of a frozen chat", { controls: { frozen: true, permissions: {} } }, false],
  ["a removed member", { members: [] }, false],
  ["a blocked user", { blocked: true }, false],
  ["a member of a group that the user has left", { left: true }, false],
  ["a member, once only admins send", { policy: { adminsSend: true } }, false],
  ["an admin, once only admins send", { policy: { adminsSend: true }, members: [{ user: "bob", role: "admin" }] }, true],
  ["a member, once nobody sends", { controls: { permissions: { send: "nobody" } } }, false],
]) {
  test(`typing of ${name} is ${want ? "shown" : "hidden"}`, () => {
    assert.equal(mayType({ policy: {}, members: [{ user: "bob", role: "member" }], ...change }, "bob"), want);
  });
}

const by = (emoji, ...users) => ({ reactions: [{ emoji, users, count: users.length }] });
for (const [name, held, changes, want] of [
  ["a reaction", {}, [by("👍", "bob")], "bob 👍"],
  ["a second user's reaction", by("👍", "bob"), [by("👍", "bob", "eve")], "eve 👍"],
  ["a replaced reaction", {}, [by("👍", "bob"), by("🎉", "bob")], "bob 🎉"],
  ["the user's own reaction", by("👍", "bob"), [by("👍", "bob", "ann")], undefined],
  ["an edit of a message with old reactions", by("👍", "bob"), [{ ...by("👍", "bob"), editedAt: 1 }], undefined],
  ["a removed reaction", {}, [by("👍", "bob"), {}], undefined],
  ["a deletion", {}, [by("👍", "bob"), { deleted: true }], undefined],
  ["a removal that lists another user", { reactions: [{ emoji: "👍", users: ["bob"], count: 2 }] }, [by("👍", "eve")], undefined],
]) {
  test(`the last reaction after ${name}`, () => {
    const record = { last: 9 };
    let m = { seq: 5, from: "ann", amended: 0, ...held };
    for (const change of changes) {
      m = amend(m, [{ version: m.amended + 1, reactions: [], ...change }]);
      noteReaction(record, m);
    }
    assert.equal(record.reaction && `${record.reaction.user} ${record.reaction.emoji}`, want);
  });
}
