// Reads archives: first checks every file and changes nothing, then fills the gaps in the history.
import { isDirect } from "../ids.js";
import { fromHex, sameBytes, toHex } from "../wire/bytes.js";
import type * as wire from "../wire/schema.js";
import { asCopy, importAudiences, ownAudiences } from "./archive-audiences.js";
import { damaged, fileMax, older, oversized, unseal } from "./archive.js";
import { pin } from "./boundary.js";
import { hashOf, type ReadKeys, type WriteKeys } from "./codes.js";
import type { Context } from "./context.js";
import { forgetDirectRequests } from "./former-answer.js";
import { isBadInput } from "./mls-errors.js";
import { recordsAt } from "./plaintext.js";
import { BATCHED, mark, owe, URGENT } from "./progress.js";
import { fill, isWellFormed } from "./records.js";
import type { Room } from "./room.js";
import { ignorePermanent } from "./server.js";
import type { Transfer } from "./transfer.js";
import { getFile } from "./user-files.js";

/** Marks a part that is imported, until its whole archive is. */
const DONE = "account/part/";
const batchMax = 500;
const directoriesMax = 256;

export interface Index {
  readonly directory: string;
  readonly number: number;
  /** The SHA-256 of its file. */
  readonly hash: string;
  readonly accounts: Uint8Array | undefined;
  readonly backup: WriteKeys | undefined;
  readonly parts: wire.ArchivePart[];
}

/** The messages of a part that belong to one conversation. */
interface Section {
  readonly conversation: wire.ArchiveConversation;
  readonly messages: wire.ArchiveMessage[];
}

/** Returns the index of a directory, or undefined if it has none. */
export async function readIndex(c: Context, keys: ReadKeys, directory: string): Promise<Index | undefined> {
  const name = directory + "index";
  const file = await getFile(c.server, name);
  if (!file) return undefined;
  const { number, records } = await unseal(keys, c.vault.hash(c.me), name, file);
  const imported = c.account.r.imported[directory] ?? 0;
  if (number < imported) throw older(`it has number ${number}, and this device has seen ${imported}`);
  const parts = records.flatMap(({ part }) => (part ? { ...part, name: part.name.includes("/") ? part.name : directory + part.name } : []));
  if (parts.some((part) => !part.name.startsWith(directory))) throw damaged("its index names a file of another archive");
  if (parts.some((part) => part.size > fileMax)) throw oversized("a file", fileMax);
  const backup = records.find((r) => r.backup)?.backup;
  return {
    directory,
    number,
    hash: toHex(await hashOf(file)),
    parts,
    accounts: records.find((r) => r.accounts.length > 0)?.accounts,
    backup: backup && { recipient: backup.recipient, secret: toHex(backup.secret) },
  };
}

async function readPart(c: Context, keys: ReadKeys, part: wire.ArchivePart): Promise<Section[]> {
  const file = await getFile(c.server, part.name);
  if (!file) throw damaged(`${part.name} is missing`);
  if (!sameBytes(await hashOf(file), part.sha256)) throw damaged(`${part.name} does not match its hash`);
  const sections: Section[] = [];
  for (const { conversation, message } of (await unseal(keys, c.vault.hash(c.me), part.name, file)).records) {
    if (conversation && (conversation.conversation.length !== 16 || conversation.conversation.every((b) => b === 0))) {
      throw damaged("a conversation has no ID");
    }
    if (conversation) sections.push({ conversation, messages: [] });
    if (message && sections.length === 0) throw damaged(`message ${message.seq} has no conversation`);
    // Another SDK may have accepted content that this one does not. One such message must not cost the others.
    if (message && isWellFormed(message)) sections.at(-1)!.messages.push(message);
  }
  return sections;
}

/** Calls `read` with each part that is not imported yet. */
async function eachPart(
  c: Context,
  indexes: readonly Index[],
  transfer: Transfer,
  phase: "check" | "import",
  read: (part: wire.ArchivePart) => Promise<void>,
): Promise<void> {
  const parts = indexes.flatMap((index) => index.parts);
  const total = parts.reduce((n, part) => n + part.messages, 0);
  let done = 0;
  transfer.progress(phase, done, total);
  for (const part of parts) {
    if (!(await c.vault.get(DONE + toHex(part.sha256)))) await read(part);
    done += part.messages;
    transfer.progress(phase, done, total);
  }
}

export async function checkArchives(c: Context, keys: ReadKeys, indexes: readonly Index[], transfer: Transfer): Promise<void> {
  await eachPart(c, indexes, transfer, "check", async (part) => {
    if (!transfer.checked.has(toHex(part.sha256))) await readPart(c, keys, part);
    transfer.checked.add(toHex(part.sha256));
  });
}

/** Merges the pins, and takes the account key if it is still the current one. */
export async function importAccounts(c: Context, indexes: readonly Index[], source: "link" | "backup"): Promise<void> {
  const { vault, account, identity, server } = c;
  await c.keys.published(); // a listed key that the server does not report counts as revoked
  await identity.refresh();
  account.r.pinsImported = server.now * 1000;
  let replaced: string[] | undefined;
  for (const { accounts } of [...indexes].sort((a, b) => b.number - a.number)) {
    try {
      const users = accounts ? vault.mls.importAccounts(accounts, source === "backup") : [];
      replaced ??= users; // the user has had a notice of what only an older index lacks
    } catch (e) {
      throw isBadInput(e) ? damaged("its account keys are malformed") : e;
    }
  }
  for (const hash of replaced ?? []) account.replaced(hash, server.now);
  await account.save();
  await identity.refresh();
}

/** Imports the messages of checked archives. With `saved`, they need no backup. */
export async function importHistory(
  c: Context,
  keys: ReadKeys,
  indexes: readonly Index[],
  saved: boolean,
  transfer: Transfer,
): Promise<void> {
  const { vault, rooms, account } = c;
  await c.synced();
  await eachPart(c, indexes, transfer, "import", async (part) => {
    for (const section of await readPart(c, keys, part)) await importSection(c, section, saved);
    vault.put(DONE + toHex(part.sha256), {});
    await vault.flush();
  });
  for (const room of rooms.all()) {
    await rooms.run(room, async () => {
      const amended = c.core.conversations.get(room.id)?.r.amended ?? 0;
      if (amended > room.r.amended || room.r.archived) await c.reader(room).prune(amended);
      owe(room, URGENT); // contacts fetch the device list that has this device now
      room.news = true;
      room.r.imported = room.r.checkResponses = true;
      room.save();
    });
  }
  const numbers = [
    ...Object.entries(account.r.imported),
    ...(saved ? indexes.map((index) => [index.directory, index.number] as const) : []),
  ];
  account.r.imported = Object.fromEntries(numbers.slice(-directoriesMax));
  account.r.awaitsHistory = false;
  await vault.deleteAll(DONE);
  await account.save();
  c.onImported();
}

async function importSection(c: Context, { conversation, messages }: Section, saved: boolean): Promise<void> {
  const id = toHex(conversation.conversation);
  const room = c.rooms.get(id);
  const { r } = room;
  const exists = await c.rooms.run(room, async () => {
    if (!c.core.conversations.has(id) && !(await keepLeft(c, room))) return false;
    if (c.core.conversations.get(id)?.r.left) r.archived = true; // the next full sync omits it
    pin(room, conversation.encryptedSince);
    if (isDirect(id) && conversation.peer.length === 16) r.peer = toHex(conversation.peer);
    room.save();
    try {
      if (conversation.ledger.length > 0) {
        const last = Math.max(c.core.conversations.get(id)?.r.last ?? 0, r.seq);
        c.vault.mls.importLedger(id, conversation.ledger, saved ? last : 0);
        r.checked = 0; // it may report messages of earlier parts as unseen
      }
    } catch (e) {
      if (!isBadInput(e)) throw e; // without a ledger, this device resends nothing
    }
    // The reader would replace what is imported ahead of it.
    if (messages.some((m) => m.seq > r.seq)) await c.catchUp(room).catch(ignorePermanent);
    return true;
  });
  for (let i = 0; exists && i < messages.length && !r.gone; i += batchMax) {
    await c.rooms.run(room, () =>
      importBatch(
        c,
        room,
        messages.slice(i, i + batchMax).filter((m) => m.seq <= r.seq && !m.content?.timer),
        saved,
      ),
    );
  }
}

/** Keeps a conversation that the sync has omitted because the user has left it. Returns false if the server has deleted it. */
async function keepLeft(c: Context, room: Room): Promise<boolean> {
  if (!(await c.catchUp(room).then(() => true, ignorePermanent))) return false;
  if (room.r.gone) room.r.surveyed = 0;
  Object.assign(room.r, { archived: true, gone: false });
  return true;
}

/** Completes a record that has only reactions, which need not describe its message. */
async function described(c: Context, room: Room, m: wire.ArchiveMessage): Promise<wire.ArchiveMessage> {
  const p = await c.reader(room).target(m.seq).catch(ignorePermanent);
  return p ? { ...m, at: p.at, sender: fromHex(p.sender), digest: fromHex(p.digest) } : { ...m, amendments: [] };
}

async function importBatch(c: Context, room: Room, messages: wire.ArchiveMessage[], saved: boolean): Promise<void> {
  const { r } = room;
  for (const [i, m] of messages.entries()) if (!m.content && m.at === 0) messages[i] = await described(c, room, m);
  const records = await recordsAt(
    room,
    messages.map((m) => m.seq),
  );
  const { unsaved } = r;
  const me = room.vault.hash(c.me);
  const filled = messages.filter((m, i) => {
    const known = records[i];
    if (known && known.at !== m.at) return false; // a restored server has given the sequence to another message
    const addressed = known && importAudiences(room, me, known, m);
    return fill(room, addressed ?? known, m, toHex(m.sender) === me ? asCopy(m) : {}) || !!addressed;
  });
  if (saved) r.unsaved = unsaved;
  if (filled.length === 0) return;
  mark(
    room,
    "refresh",
    filled.map((m) => [m.seq, m.seq]),
  );
  owe(room, BATCHED);
  r.amended = 0; // the sweep deletes again what was deleted since
  const own = filled.filter((m) => ownAudiences(me, m).size > 0);
  if (own.length === 0) return;
  r.checked = Math.min(r.checked, ...own.map((m) => m.seq - 1));
  for (const q of room.requests.values()) room.putRequest({ ...q, rest: q.want, tries: [] });
  await forgetDirectRequests(room); // they were answered without these messages
}
