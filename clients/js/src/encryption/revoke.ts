// Takes devices out of the user's list: another one that was lost, this one at logout, or all.
import { ParleyError } from "../errors.js";
import { fromHex, toHex } from "../wire/bytes.js";
import type * as wire from "../wire/schema.js";
import { announce, dropRevoked, otherKeys, replaceKey, unlist, withdrawLogout } from "./account-key.js";
import { abandonNext, backupMissing, checkBackup, enableBackup, lacksHistory, reportStop, tryBackUp } from "./backup.js";
import type { Context } from "./context.js";
import { ignorePermanent } from "./server.js";
import type { Transfer } from "./transfer.js";
import { hasBackup } from "./user-files.js";

const revokedMax = 256;

/** Returns a device's keys. The list has no device IDs, so they come from this device's links and from the server. */
function keysOf(c: Context, device: string, devices: readonly wire.Device[]): string[] {
  const owners = new Map(Object.entries(c.account.r.linked).map(([id, key]) => [key, id]));
  for (const d of devices) if (d.key.length > 0 && !owners.has(toHex(d.key))) owners.set(toHex(d.key), toHex(d.device));
  return [...owners.keys()].filter((key) => owners.get(key) === device && key !== toHex(c.vault.key));
}

export async function resetIdentity(c: Context): Promise<void> {
  const { r } = c.account;
  if (r.backup?.unread) r.backup = undefined; // the user gives up its import, so `enableBackup` writes another beside it
  r.awaitsHistory = false;
  await replaceKey(c, () => otherKeys(c));
}

/** Revokes a device. If a revoked device had the backup's secret, this makes a new backup, and returns its recovery code. */
export async function revokeDevice(c: Context, device: string, transfer: Transfer): Promise<string | undefined> {
  const { account, server } = c;
  const { r } = account;
  if (device === c.core.meta.device) throw new ParleyError("bad_request", "a device cannot revoke itself; log out instead");
  await c.identity.refresh();
  const { devices } = await server.ask({ devices: {} }, "devices");
  r.revoked = [...new Set([...(r.revoked ?? []), ...keysOf(c, device, devices)])].slice(-revokedMax);
  await account.save();
  // The key is replaced first, because the revocation also ends this session if both devices use one token.
  // If that fails, the lost device must still lose its access.
  try {
    await dropRevoked(c, true);
  } finally {
    await server.ask({ revokeDevice: { device: fromHex(device) } }, "done");
    if (devices.some((d) => toHex(d.device) === device)) announce(c); // or the device would count as unverified until the next message
  }
  const code = r.exposed && account.view().canLink ? await renewBackup(c, transfer) : undefined;
  if (r.confirms) {
    r.confirms = false;
    await account.save();
  }
  return code;
}

async function renewBackup(c: Context, transfer: Transfer): Promise<string | undefined> {
  const { r } = c.account;
  if (r.backup) await checkBackup(c);
  if (r.backup?.unread) {
    await tryBackUp(c, transfer); // its code must restore the new account key
    return undefined;
  }
  if (await lacksHistory(c)) return undefined;
  if (r.exposed && (r.backup || (await hasBackup(c.server)))) return enableBackup(c, transfer);
  r.exposed = false;
  await c.account.save();
  return undefined;
}

/** Whether this device has replaced the account key, but cannot add to the user's backup. */
async function hasUnsavedKey({ account, server }: Context): Promise<boolean> {
  return !!account.view().renewBackup && !account.r.backup && (await hasBackup(server));
}

/** Prepares a logout: backs up, and removes this device from the list. With `force`, a failed backup does not stop it. */
export async function leave(c: Context, force: boolean, transfer: Transfer): Promise<void> {
  c.account.leaving = true;
  await tryBackUp(c, transfer).catch((e: unknown) => (force ? undefined : Promise.reject(e)));
  if (!force && (await reportStop(c))) throw backupMissing("another device has disabled or replaced the backup");
  if (!force && (await hasUnsavedKey(c))) throw backupMissing("this device has replaced the account key, and the backup lacks the new one");
  if (!force && c.account.r.backup?.superseded) throw backupMissing("the recovery code is not confirmed");
  await abandonNext(c).catch(ignorePermanent);
  await unlist(c);
}

/** Undoes `leave` after a logout has failed. */
export async function stay(c: Context): Promise<void> {
  for (const room of c.rooms.all()) c.rooms.changed(room);
  await c.identity.refresh();
  await withdrawLogout(c);
}
