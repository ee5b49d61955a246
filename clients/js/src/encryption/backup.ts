// The encrypted backup. Each device appends to a directory of its own, and only the recovery code can read them.
import { ParleyError } from "../errors.js";
import type { Backup } from "./account.js";
import { BackupFiles, isOverQuota, rootOf } from "./backup-files.js";
import { mayHaveLastCopies } from "./backup-keep.js";
import { newKeys, parseRecoveryCode, recoveryCodeOf, type WriteKeys } from "./codes.js";
import type { Context } from "./context.js";
import { checkParts, deleteOrphans, everything, readAll, writeIndex, writeParts } from "./export.js";
import { notLinked } from "./identity.js";
import type { Index } from "./import.js";
import { Refused } from "./server.js";
import { covering, union } from "./spans.js";
import type { Transfer } from "./transfer.js";
import { deleteFiles, hasBackup } from "./user-files.js";

/** A directory with more parts is written again. */
const partsMax = 500;
const backupEvery = 3_600_000;

export const noBackup = (message: string): ParleyError => new ParleyError("bad_request", message, { reason: "no_backup" });

export const backupMissing = (cause: string): ParleyError =>
  new ParleyError("not_allowed", `${cause}; enable a new backup, or force the logout`, { reason: "backup_missing" });

const unfinished = (): ParleyError =>
  new ParleyError("not_allowed", "a restore or link is unfinished; finish it, or delete the backup with disableBackup", {
    reason: "unfinished_import",
  });

const namesOf = ({ parts }: Pick<Backup, "parts">): string[] => parts.map((part) => part.name);
const isHourSince = (at: number): boolean => Math.abs(Date.now() - at) >= backupEvery;

async function blank(c: Context, { recipient, secret }: WriteKeys): Promise<Backup> {
  const directory = `${await rootOf({ recipient, secret })}${c.core.meta.device}/`;
  return { recipient, secret, directory, number: 0, parts: [], todo: {}, at: 0, stale: true, base: 0, sources: {} };
}

function isWriteDue(c: Context): boolean {
  const { backup } = c.account.r;
  return !!backup && isHourSince(backup.at) && (backup.stale || c.rooms.all().some(({ r }) => r.unsaved.length > 0));
}

/** Whether `keepBackup` has work. */
export const isBackupDue = (c: Context): boolean => isWriteDue(c) || (!!c.account.r.backup && isHourSince(c.account.backupCheckedAt));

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
  if (backup.parts.length > Math.max(partsMax, 2 * backup.base) && backup.base > 0 && !backup.unread) {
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

/** Returns the restored directories that have their index of that time, but have lost a part. Each makes a restore fail. */
const damagedSources = ({ sources = {} }: Backup, files: BackupFiles): string[] =>
  Object.entries(sources).flatMap(([directory, { index, parts }]) =>
    files.hashes.get(directory + "index") === index && !files.isWhole(directory, parts) ? directory : [],
  );

/** Compares the backup with the server's files. It ends a backup that another device has stopped, and plans the repair of any other. */
export async function checkBackup(c: Context): Promise<BackupFiles> {
  const { account } = c;
  const { r } = account;
  await c.synced(); // `everything` needs the conversations
  const files = await BackupFiles.list(c.server);
  account.backupCheckedAt = Date.now();
  const { backup } = r;
  if (!backup) return files;
  const root = await rootOf(backup);
  const vanished = !files.exists(root);
  // A device of version 0.3 leaves no marker when it replaces a backup.
  if (files.isStopped(root) || (vanished && files.beside(root).some((other) => !backup.beside?.includes(other)))) {
    Object.assign(r, { backup: undefined, stopped: "unreported", exposed: r.exposed && !!r.next });
    await account.save();
    return files;
  }
  if (vanished) backup.unread = false;
  const directories = Object.keys(backup.sources ?? {});
  const sourceLost = damagedSources(backup, files).length > 0 || directories.some((directory) => !files.isWhole(directory, []));
  if ((sourceLost || (vanished && !backup.sources)) && !backup.repairing && !backup.unread) {
    Object.assign(backup, { parts: [], todo: everything(c), base: 0, repairing: true });
  }
  if (vanished || backup.repairing || (backup.number > 0 && !files.isWhole(backup.directory, namesOf(backup)))) {
    Object.assign(backup, { stale: true, at: 0 });
  } else {
    await endEarlier(c, backup, files);
  }
  await account.save();
  return files;
}

/**
 * Deletes the backups that this one has replaced. It stops those beside it, so that all that is backed up from now on is
 * restored by the code that the user has seen last.
 */
async function endEarlier({ account }: Context, backup: Backup, files: BackupFiles): Promise<void> {
  const { replaced } = backup;
  if (!replaced) return;
  await files.stop(replaced);
  for (const root of backup.beside ?? []) await files.mark(root);
  if (backup.replaced === replaced) backup.replaced = undefined; // unless the code was confirmed meanwhile
  await account.save();
}

/** Writes what `checkBackup` has planned, and what has changed. */
async function update(c: Context, backup: Backup, files: BackupFiles, transfer: Transfer): Promise<void> {
  const damaged = damagedSources(backup, files);
  // A device that has lost its key store, but not its ID, finds a directory whose parts it does not know.
  const occupied = backup.number === 0 && files.isWhole(backup.directory, []);
  if (backup.unread && (occupied || damaged.length > 0)) throw unfinished();
  await write(c, backup, transfer);
  if (!backup.repairing) return;
  for (const directory of damaged) await deleteFiles(c.server, directory);
  Object.assign(backup, { sources: {}, repairing: false });
  await c.account.save();
}

/** The automatic backup. */
export async function keepBackup(c: Context, transfer: Transfer): Promise<void> {
  const files = await checkBackup(c);
  if (isWriteDue(c)) await update(c, c.account.r.backup!, files, transfer);
}

/** Appends what has changed, and returns false if there is no backup, or another device has disabled or replaced it. */
export async function tryBackUp(c: Context, transfer: Transfer): Promise<boolean> {
  const { r } = c.account;
  if (!r.backup) return false;
  const files = await checkBackup(c);
  if (r.backup) await update(c, r.backup, files, transfer);
  return !!r.backup;
}

/**
 * Returns true once after another device has stopped the backup, so that one logout fails with that news.
 * A second one succeeds, because an app of version 0.3 may have no way to force it.
 */
export async function reportStop({ account }: Context): Promise<boolean> {
  if (account.r.stopped !== "unreported") return false;
  account.r.stopped = "reported";
  await account.save();
  return true;
}

export async function backUp(c: Context, transfer: Transfer): Promise<void> {
  if (await tryBackUp(c, transfer)) return;
  if (c.account.r.stopped) throw noBackup("another device has disabled or replaced the backup; enable one, or restore with the new code");
  throw noBackup("this device has no backup; enable one, or restore with the recovery code");
}

/** Deletes a backup whose recovery code was never returned. */
export async function abandonNext({ account, server }: Context): Promise<void> {
  if (!account.r.next) return;
  await deleteFiles(server, account.r.next.directory);
  account.r.next = undefined;
  await account.save();
}

/**
 * Whether the user has a backup, and this device's link has not brought the history. The device is signed before that arrives,
 * so it can get an account key by revoking another. The code of a backup that it made then would not restore the history.
 */
export async function lacksHistory({ account, server }: Context): Promise<boolean> {
  if (!account.r.awaitsHistory) return false;
  if (await hasBackup(server)) return true;
  account.r.awaitsHistory = false;
  await account.save();
  return false;
}

/**
 * Writes a whole backup with new keys, and returns the recovery code. The new backup counts only from the last step on, and until
 * then a repeated call returns the same code. The earlier one ends after that, because its code is the only one that the user has so far.
 */
export async function enableBackup(c: Context, transfer: Transfer): Promise<string> {
  const { account, server } = c;
  const { r } = account;
  await c.identity.refresh();
  if (!account.view().canLink) throw notLinked(); // its backup would lack the account key
  const before = await checkBackup(c);
  if (r.backup?.unread || (await lacksHistory(c))) throw unfinished();
  if (r.next && before.isStopped(await rootOf(r.next))) await abandonNext(c);
  if (!r.next) {
    const keys = await newKeys();
    r.next = { ...(await blank(c, keys)), identity: keys.identity, todo: everything(c) };
  }
  await readAll(c);
  const keep = r.backup && (await mayHaveLastCopies(c, r.backup, before));
  try {
    await write(c, r.next, transfer);
  } catch (e) {
    if (isOverQuota(e)) await abandonNext(c); // its parts would keep the earlier backup from growing
    throw e;
  }
  const { identity: _identity, ...backup } = r.next;
  const [root, code] = [await rootOf(backup), await recoveryCodeOf(r.next)];
  const files = await BackupFiles.list(server);
  if (!files.isWhole(backup.directory, namesOf(backup))) throw Refused.as("unavailable", "files of the new backup were deleted");
  for (const other of files.roots()) if (!files.exists(other)) await deleteFiles(server, other);
  const earlier = [...(r.backup?.superseded ?? []), ...(r.backup && !keep ? [await rootOf(r.backup)] : [])];
  const replaced = r.confirms ? [] : earlier;
  if (r.confirms) backup.superseded = earlier;
  transfer.check(); // an app that has given up would not show the code
  Object.assign(backup, { replaced, beside: files.beside(root).filter((other) => !replaced.includes(other)) });
  Object.assign(r, { backup, next: undefined, confirms: false, exposed: false, stopped: undefined });
  await account.save();
  setTimeout(() => void endEarlier(c, backup, files).catch(() => {})); // or the next check does
  return code;
}

/** Records that the user has saved the latest recovery code, and deletes the backups that it replaces. */
export async function confirmRecoveryCode(c: Context, code: string): Promise<void> {
  const { recipient } = await parseRecoveryCode(code);
  await checkBackup(c);
  const { backup } = c.account.r;
  if (backup?.recipient !== recipient) throw noBackup("this device has no backup for this recovery code; confirm the latest one");
  const { superseded, beside } = backup;
  if (!superseded) return;
  Object.assign(backup, { replaced: superseded, superseded: undefined, beside: beside?.filter((root) => !superseded.includes(root)) });
  await c.account.save();
  await checkBackup(c);
}

export async function disableBackup(c: Context): Promise<void> {
  const { r } = c.account;
  const files = await BackupFiles.list(c.server);
  await files.stop([...files.roots(), ...(r.backup ? [await rootOf(r.backup)] : [])]);
  Object.assign(r, { backup: undefined, next: undefined, exposed: false, stopped: undefined });
  await c.account.save();
}

/**
 * Makes this device append to an existing backup, which is unread until `markRead`.
 * `indexes` are those that a restore imports: their messages are not written again.
 */
export async function adoptBackup(c: Context, keys: WriteKeys, files: BackupFiles, indexes: readonly Index[] = []): Promise<void> {
  const { r } = c.account;
  await abandonNext(c); // it would lack those messages, and then replace the backup that has them
  if (r.backup?.recipient !== keys.recipient) {
    const [root, empty] = [await rootOf(keys), await blank(c, keys)];
    const { number = 0, parts = [] } = indexes.find((index) => index.directory === empty.directory) ?? {};
    const beside = files.exists(root) ? files.beside(root) : [];
    if (r.backup) r.exposed = false;
    r.backup = { ...empty, number, parts, todo: r.collected ? everything(c) : {}, beside, unread: true };
  }
  const { backup } = r;
  for (const index of indexes.filter(({ directory }) => directory !== backup.directory)) {
    const source = { index: files.hashes.get(index.directory + "index")!, parts: namesOf(index) };
    Object.assign(backup, { sources: { ...backup.sources, [index.directory]: source }, repairing: false });
  }
  r.stopped = undefined;
  await c.account.save();
}

/** Records that this device has imported everything of a backup, or of a device that had. */
export async function markRead({ account }: Context, keys: WriteKeys): Promise<void> {
  if (account.r.backup?.recipient === keys.recipient) account.r.backup.unread = false;
  await account.save();
}
