// Writes the history to a directory of user files, in parts, and resumes after any interruption.
import { size, within } from "../ranges.js";
import type { Span } from "../store.js";
import { fromHex, randomHex } from "../wire/bytes.js";
import type { Export } from "./account.js";
import { lateUserFinder } from "./archive-audiences.js";
import { encodeRecord, recordMax, seal } from "./archive.js";
import { authorOf, type Authored } from "./authors.js";
import type { WriteKeys } from "./codes.js";
import type { Context } from "./context.js";
import { recordsIn } from "./plaintext.js";
import { encodeMessage } from "./records.js";
import type { Room } from "./room.js";
import { ignorePermanent } from "./server.js";
import type { Transfer } from "./transfer.js";
import { deleteFiles, listFiles, putFile } from "./user-files.js";

const partSize = 1024 * 1024;
/** How many messages are read while a conversation is held. */
const batchMax = 1_000;

/** Returns the whole history, as `Export.todo`. */
export function everything(c: Context): Export["todo"] {
  return Object.fromEntries(
    c.rooms
      .all()
      .filter(({ r }) => !r.gone)
      .map(({ id, r }) => [id, r.first > 0 && r.first <= r.seq ? [[r.first, r.seq]] : []]),
  );
}

/** Decrypts what the server has, and applies its deletions. */
export async function readAll(c: Context): Promise<void> {
  await c.synced();
  for (const room of c.rooms.all()) {
    const v = c.core.conversations.get(room.id)?.r;
    if (!v || (c.isCurrent(room) && room.r.seq >= v.last && room.r.amended >= v.amended)) continue;
    await c.rooms
      .run(room, async () => {
        const { amended } = v;
        await c.catchUp(room);
        if (amended > room.r.amended) await c.reader(room).prune(amended);
      })
      .catch(ignorePermanent);
  }
}

/** Starts again if the server has lost a part. */
export async function checkParts(c: Context, e: Export): Promise<void> {
  const stored = new Set((await listFiles(c.server, e.directory)).map((f) => f.name));
  if (e.parts.some((part) => !stored.has(part.name))) Object.assign(e, { parts: [], todo: everything(c) });
}

/** Part gathers the records of one file. */
class Part {
  readonly records: Uint8Array[] = [];
  /** The sequence up to which it has each conversation. */
  readonly covers = new Map<string, number>();
  bytes = 0;
  messages = 0;

  add(record: Uint8Array): void {
    this.records.push(record);
    this.bytes += record.length;
  }

  /** Adds a batch of a conversation's messages, within `Room.run`. The ledger goes with the first. */
  async read(room: Room, me: string, spans: readonly Span[], first: boolean): Promise<number> {
    const { r, id, vault } = room;
    if (!this.covers.has(id) && r.since > 0) {
      const ledger = first ? vault.mls.exportLedger(id) : undefined;
      const fits = ledger && ledger.length < recordMax - 1024;
      const peer = fromHex(r.peer ?? "");
      this.add(
        encodeRecord({
          conversation: { conversation: room.conversation, encryptedSince: r.since, peer, ledger: fits ? ledger : undefined },
        }),
      );
    }
    // An archive cannot say that a sender was no member.
    const valid = (x: Authored) => authorOf(room, me, x, "") !== undefined;
    const lateUsersOf = lateUserFinder(room);
    let [end, count] = [Infinity, 0];
    for await (const [seq, p] of recordsIn(room, r.since > 0 ? spans : [])) {
      if (this.bytes >= partSize || count++ === batchMax) {
        end = seq - 1;
        break;
      }
      if (p.content ? p.content.timer > 0 || !valid(p) : p.digest !== "" || p.reactions.length === 0) continue;
      const lateUsers = await lateUsersOf(p);
      this.add(encodeMessage(seq, { ...p, lateUsers, reactions: p.reactions.filter(valid), annotations: p.annotations?.filter(valid) }));
      this.messages++;
    }
    this.covers.set(id, end);
    return end;
  }
}

/** Uploads what is left to do. Each part is remembered before the next begins. */
export async function writeParts(c: Context, e: Export, transfer: Transfer): Promise<void> {
  const left = () => Object.values(e.todo).reduce((n, spans) => n + size(spans), 0);
  let [part, done] = [new Part(), 0];
  const upload = async () => {
    const name = e.directory + randomHex(8);
    const file = await seal(e, c.vault.hash(c.me), name, 0, part.records);
    e.parts.push({ name, sha256: await putFile(c.server, name, file), size: file.length, messages: part.messages });
    for (const [id, end] of part.covers) {
      if (end === Infinity) delete e.todo[id];
      else e.todo[id] = within(e.todo[id]!, end + 1, Infinity);
    }
    await c.account.save();
    done += part.messages;
    part = new Part();
    transfer.progress("upload", done, done + left());
  };
  transfer.progress("upload", 0, left());
  for (const [id, spans] of Object.entries(e.todo)) {
    const room = c.rooms.get(id);
    for (let from = 0; from < Infinity;) {
      from = 1 + (await c.rooms.run(room, () => part.read(room, c.me, within(spans, from, Infinity), from === 0)));
      if (part.bytes >= partSize) await upload();
    }
  }
  if (part.records.length > 0) await upload();
}

/** Writes the index, which makes the archive whole. */
export async function writeIndex(c: Context, e: Export, backup: WriteKeys | undefined): Promise<void> {
  const { vault, server } = c;
  const name = e.directory + "index";
  e.number = Math.max(e.number + 1, Math.floor(server.now)); // it also rises if this device has lost its key store, but not its ID
  await c.account.save();
  const records = [
    { accounts: vault.mls.exportAccounts() },
    ...(backup ? [{ backup: { recipient: backup.recipient, secret: fromHex(backup.secret) } }] : []),
    ...e.parts.map((part) => ({ part })),
  ];
  await putFile(server, name, await seal(e, vault.hash(c.me), name, e.number, records.map(encodeRecord)));
}

/** Deletes the files that the index does not name. */
export async function deleteOrphans(c: Context, e: Export): Promise<void> {
  const named = new Set([e.directory + "index", ...e.parts.map((part) => part.name)]);
  for (const { name } of await listFiles(c.server, e.directory)) if (!named.has(name)) await deleteFiles(c.server, name);
}
