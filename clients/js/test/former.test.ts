// An author who has left a group still resends their messages, against the real server.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type * as wire from "../src/wire/schema.js";
import { agree, Device, messages } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

const device = (user: string): Promise<Device> => new Device(parley, user).online();
const reads = (d: Device, id: string, want: string[]): Promise<void> =>
  eventually(
    async () =>
      (await messages(d.c, id)).map((m) =>
        m.deleted ? "<deleted>" : m.waiting ? "<waiting>" : m.unreadable ? `<${m.unreadable}>` : m.text,
      ),
    want,
  );

/** Waits until the server has stored a number of a device's direct notes. */
function watchNotes(d: Device): (count: number) => Promise<unknown> {
  let stored = 0;
  d.incoming = (m) => {
    if (m.done && d.requests.findLast((q) => q.id === m.replyTo)?.sendDirectNote) stored++;
    return [m];
  };
  return (count) => until("the direct notes", () => stored >= count);
}

/** Returns a group that Cem owns, and the recovery code with which Dora has logged out. */
async function missedGroup(name: string): Promise<{ ann: Device; cem: Device; dora: Device; id: string; code: string }> {
  const [ann, cem, old] = [await device("ann-" + name), await device("cem-" + name), await device("dora-" + name)];
  const { id } = await cem.c.createGroup("g", [ann.user, old.user], { encrypted: true });
  await agree(id, ann, cem, old);
  const code = await old.c.encryption.enableBackup();
  await old.c.logOut();
  return { ann, cem, dora: new Device(parley, old.user), id, code };
}

describe("a former member", { concurrency: 4 }, () => {
  test("resends without being online together with the member, but not what was deleted after they left", async () => {
    const { ann, cem, dora, id, code } = await missedGroup("offline");
    const long = "long ".repeat(11_000); // it takes several notes
    await ann.say(id, "one", "marker-deleted", long);
    const deleted = (await messages(ann.c, id))[1]!.seq;
    await ann.c.leave(id);
    await cem.say(id, "later");
    await ann.c.close();

    const [asked, answered] = [watchNotes(dora), watchNotes(ann)];
    await (await dora.online()).c.encryption.restore(code);
    await reads(dora, id, ["<waiting>", "<waiting>", "<waiting>", "later"]);
    await asked(1);
    await dora.c.close();
    await cem.c.deleteForEveryone(id, [deleted]);
    await ann.online();
    await answered(4);
    await ann.c.close();
    assert.doesNotMatch(await ann.stored(), /marker/);

    await dora.online();
    await reads(dora, id, ["one", "<deleted>", long, "later"]);
    await until("the withdrawal", () => dora.requests.some((q) => q.sendDirectNote?.data.length === 0));
    await until("the deletion", () => dora.requests.flatMap((q) => q.directNotes?.delete ?? []).length === 4);
  });

  test("finds a request whose hint was lost together with pushes", async () => {
    const { ann, cem, dora, id, code } = await missedGroup("hint");
    await ann.say(id, "one");
    await ann.c.leave(id);
    await ann.c.close();
    let [read, hinted] = [false, false];
    ann.incoming = (m) => {
      const hint = m.directNotes !== undefined && m.replyTo === 0;
      read ||= m.directNotes !== undefined && !hint;
      hinted ||= hint;
      return hint || (hinted && m.replyTo === 0 && (m.message || m.state)) ? [] : [m];
    };
    await ann.online();
    await until("the first reading", () => read);
    await (await dora.online()).c.encryption.restore(code);
    await until("the hint", () => hinted);

    await cem.c.createGroup("lost", [ann.user]);
    await reads(dora, id, ["one"]);
  });

  test("is asked once removed, and follows a handover of the account key", async () => {
    const [ann, cem, lost] = [await device("ann-removed"), await device("cem-removed"), await device("dora-removed")];
    const { id } = await cem.c.createGroup("g", [ann.user, lost.user], { encrypted: true });
    await agree(id, ann, cem, lost);
    const code = await lost.c.encryption.enableBackup();
    const lostId = (await lost.c.devices()).find((d) => d.current)!.id;
    await lost.c.close();
    await ann.say(id, "one");
    await ann.c.close();

    const dora = new Device(parley, lost.user);
    const asked = watchNotes(dora);
    await (await dora.online()).c.encryption.restore(code);
    await dora.c.encryption.revokeDevice(lostId);
    await reads(dora, id, ["<waiting>"]);
    await cem.c.removeMembers(id, [ann.user]);
    await asked(1);
    await ann.online();
    await reads(dora, id, ["one"]);
  });

  test("answers a request that has waited for their restore", async () => {
    const { ann, dora, id, code } = await missedGroup("restored");
    await ann.say(id, "one");
    const annsCode = await ann.c.encryption.enableBackup();
    await ann.c.leave(id);
    await ann.c.close();
    const asked = watchNotes(dora);
    await (await dora.online()).c.encryption.restore(code);
    await asked(1);

    await (await device(ann.user)).c.encryption.restore(annsCode);
    await reads(dora, id, ["one"]);
  });

  test("declines a new account key without asking for approval", async () => {
    const { ann, dora: thief, id } = await missedGroup("thief");
    await ann.say(id, "marker-secret");
    await ann.c.leave(id);
    await reads(await thief.online(), id, ["<waiting>"]);
    await thief.c.encryption.resetIdentity();
    await reads(thief, id, ["<history>"]);
    assert.deepEqual(await ann.c.encryption.resendRequests(id), []);
  });

  test("has an answer ignored whose signature is not valid", async () => {
    const { ann, dora, id, code } = await missedGroup("forged");
    await ann.say(id, "marker-forged");
    await ann.c.leave(id);
    dora.incoming = (m: wire.ServerMessage) => {
      for (const { data } of m.directNotes?.notes ?? []) data[data.length - 1]! ^= 1;
      return [m];
    };
    await (await dora.online()).c.encryption.restore(code);
    await until("the deletion", () => dora.requests.some((q) => q.directNotes?.delete.length));
    await reads(dora, id, ["<waiting>"]);
    assert.doesNotMatch(await dora.stored(), /marker|answer\//);
  });

  test("is not asked again and again on a server without direct notes", async () => {
    const { ann, cem, dora, id, code } = await missedGroup("older");
    await ann.say(id, "one");
    await ann.c.leave(id);
    let refused = 0;
    dora.outgoing = (q) => {
      if (q.sendDirectNote) refused++;
      q.sendDirectNote = q.directNotes = undefined; // as such a server reads them
    };
    await (await dora.online()).c.encryption.restore(code);
    await until("the request", () => refused > 0);
    await cem.say(id, "later");
    await reads(dora, id, ["<waiting>", "later"]);
    assert.ok(refused <= 3, `${refused} requests`); // one for each step of becoming linked
  });
});
