// The encrypted backup. Each device appends to a directory of its own, and only the recovery code can read them.
import { ParleyError } from "../errors.js";
import { toHex, utf8 } from "../wire/bytes.js";
import type { Backup } from "./account.js";
import { hashOf, newKeys, parseRecoveryCode, recoveryCodeOf, type WriteKeys } from "./codes.js";
import type { Context } from "./context.js";
import { checkParts, deleteOrphans, everything, readAll, writeIndex, writeParts } from "./export.js";
import { notLinked } from "./identity.js";
import { checkArchives, importAccounts, importHistory, readIndex, type Index } from "./import.js";
import { Refused } from "./server.js";
import { covering, union } from "./spans.js";
import type { Transfer } from "./transfer.js";
import { deleteFiles, listFiles } from "./user-files.js";

const ROOT = "backup/";
/** A directory with more parts is written again. */
const partsMax = 500;
const backupEvery = 3_600_000;

const noBackup = (message: string): ParleyError => new ParleyError("bad_request", message, { reason: "no_backup" });

/** Returns the directory that holds those of all devices. */
const rootOf = async ({ recipient }: WriteKeys): Promise<string> => `${ROOT}${toHex((await hashOf(utf8(recipient))).subarray(0, 8))}/`;

async function blank(c: Context, keys: WriteKeys): Promise<Backup> {
  const directory = `${await rootOf(keys)}${c.core.meta.device}/`;
  return { recipient: keys.recipient, secret: keys.secret, directory, number: 0, parts: [], todo: {}, at: 0, stale: true, base: 0 };
}

/** The server refuses a ticket, or with status 413 the upload. */
const isOverQuota = (e: unknown): boolean =>
  e instanceof Refused ? e.error.name === "over_quota" : (e as ParleyError | undefined)?.code === "too_large";

/** Whether the automatic backup has work. */
export function isBackupDue(c: Context): boolean {
  const { backup } = c.account.r;
  return (
    !!backup && Math.abs(Date.now() - backup.at) >= backupEvery && (backup.stale || c.rooms.all().some(({ r }) => r.unsaved.length > 0))
  );
}

/** Moves the changes of all conversations to the backups that are being written. */
async function collect(c: Context): Promise<void> {
  const { r } = c.account;
  for (const room of c.rooms.all().filter((x) => x.r.unsaved.length > 0)) {
    for (const backup of [r.backup, r.next].filter((x) => !!x)) {
      backup.todo[room.id] = covering(union(backup.todo[room.id] ?? [], room.r.unsaved));
      backup.stale = true;
    }
    room.r.unsaved = [];
    room.save();
  }
  r.collected = true;
  await c.account.save();
}

async function write(c: Context, backup: Backup, transfer: Transfer): Promise<void> {
  await readAll(c);
  await checkParts(c, backup);
  if (backup.parts.length > Math.max(partsMax, 2 * backup.base) && backup.base > 0) {
    Object.assign(backup, { parts: [], todo: everything(c), base: 0 });
  }
  backup.stale = true;
  await collect(c);
  await writeParts(c, backup, transfer);
  await writeIndex(c, backup, backup);
  Object.assign(backup, { at: Date.now(), stale: false, base: backup.base || backup.parts.length });
  await c.account.save();
  await deleteOrphans(c, backup);
}

/** Appends what has changed, and returns false if there is no backup, or another device has deleted or replaced it. */
export async function tryBackUp(c: Context, transfer: Transfer): Promise<boolean> {
  const { r } = c.account;
  if (r.backup && (await listFiles(c.server, await rootOf(r.backup))).length === 0) {
    r.backup = undefined;
    await c.account.save();
  }
  if (r.backup) await write(c, r.backup, transfer);
  return !!r.backup;
}

export async function backUp(c: Context, transfer: Transfer): Promise<void> {
  if (!(await tryBackUp(c, transfer))) throw noBackup("this device has no backup; enable one, or restore with the recovery code");
}

/** Writes a whole backup with new keys, then deletes the others, and returns the recovery code. */
export async function enableBackup(c: Context, transfer: Transfer): Promise<string> {
  const { account, server } = c;
  const { r } = account;
  await c.identity.refresh();
  if (!account.view().canLink) throw notLinked(); // it would replace a backup that has the key
  if (!r.next) {
    const keys = await newKeys();
    r.next = { ...(await blank(c, keys)), identity: keys.identity, todo: everything(c) };
  }
  try {
    await write(c, r.next, transfer);
  } catch (e) {
    if (isOverQuota(e)) {
      // its parts would keep the earlier backup from growing
      await deleteFiles(server, r.next.directory);
      r.next = undefined;
      await account.save();
    }
    throw e;
  }
  const { identity, ...backup } = r.next;
  const root = await rootOf(backup);
  const roots = new Set((await listFiles(server, ROOT)).map(({ name }) => name.split("/", 2).join("/") + "/"));
  for (const other of roots) if (other !== root) await deleteFiles(server, other);
  const code = await recoveryCodeOf({ ...backup, identity });
  Object.assign(r, { backup, next: undefined, exposed: false });
  await account.save();
  return code;
}

export async function disableBackup(c: Context): Promise<void> {
  await deleteFiles(c.server, ROOT);
  Object.assign(c.account.r, { backup: undefined, next: undefined, exposed: false });
  await c.account.save();
}

/** Makes this device append to an existing backup. `indexes` has that of its own directory, if there is one. */
export async function adoptBackup(c: Context, keys: WriteKeys, indexes: readonly Index[] = []): Promise<void> {
  const { r } = c.account;
  if (r.backup?.recipient === keys.recipient) return;
  const backup = await blank(c, keys);
  const { number = 0, parts = [] } = indexes.find((index) => index.directory === backup.directory) ?? {};
  r.backup = { ...backup, number, parts, todo: r.collected ? everything(c) : {} };
  await c.account.save();
}

export async function restore(c: Context, code: string, transfer: Transfer): Promise<void> {
  const keys = await parseRecoveryCode(code);
  const indexes: Index[] = [];
  for (const { name } of await listFiles(c.server, await rootOf(keys))) {
    const index = name.endsWith("/index") ? await readIndex(c, keys, name.slice(0, -"index".length)) : undefined;
    if (index) indexes.push(index);
  }
  if (indexes.length === 0) throw noBackup("there is no backup for this recovery code; it may have been replaced, or be another user's");
  await checkArchives(c, keys, indexes, transfer);
  await importAccounts(c, indexes);
  await adoptBackup(c, keys, indexes);
  await importHistory(c, keys, indexes, true, transfer);
}
