// Replaces the account key when a device that it has signed is revoked.
import { fromHex, toHex } from "../wire/bytes.js";
import { isOverQuota } from "./backup-files.js";
import type { Context } from "./context.js";
import { owe, URGENT } from "./progress.js";
import { ignorePermanent } from "./server.js";
import { deleteFiles, hasBackup, listFiles, putFile } from "./user-files.js";

/** Has a file for each device that has logged out, but could not take its key off the list. */
const LEFT = "left/";

const leftName = (key: string): string => LEFT + key;

/** Returns the keys in the user's list. The device that has signed it is the last. */
const listedKeys = ({ vault }: Context): string[] => (vault.mls.account()?.devices ?? []).map(toHex);

export const otherKeys = (c: Context): string[] => listedKeys(c).filter((key) => key !== toHex(c.vault.key));

/** Sends a status note in every conversation. Contacts then fetch the user's list, and a stale group gets its commit. */
export function announce(c: Context): void {
  for (const room of c.rooms.all()) {
    owe(room, URGENT);
    room.news = true;
    c.rooms.changed(room);
  }
}

/** Makes a new account key without the keys that `remove` returns, unless it returns undefined. */
export async function replaceKey(c: Context, remove: () => string[] | undefined): Promise<void> {
  c.account.r.replacing = true;
  await c.account.save();
  await c.identity.change(() => {
    const keys = remove();
    return keys && c.vault.mls.signList(true, [], keys.map(fromHex));
  });
  await finishReplacing(c);
}

/** Has the contacts and the backup learn of a new account key. */
async function finishReplacing(c: Context): Promise<void> {
  const { r } = c.account;
  if (!r.replacing) return;
  if (r.backup) Object.assign(r.backup, { stale: true, at: 0 });
  announce(c);
  r.replacing = false;
  await c.account.save();
}

/** Returns the listed keys that no signed-in device has. */
async function orphanedKeys(c: Context): Promise<string[]> {
  const listed = otherKeys(c); // first, or a device that is linked meanwhile would be among them
  if (listed.length === 0) return [];
  const { linked } = c.account.r;
  const { devices } = await c.server.ask({ devices: {} }, "devices");
  const held = new Set(devices.flatMap((d) => [toHex(d.key), linked[toHex(d.device)]]));
  return listed.filter((key) => !held.has(key));
}

/** Returns those of the keys that are, or were, in a list of the current account key. */
function everListed(c: Context, keys: readonly string[]): string[] {
  const known = [...listedKeys(c), ...(c.vault.mls.account()?.signed ?? []).map(toHex)];
  return keys.filter((key) => known.includes(key));
}

/** Returns the listed keys that a thief may have added before this device restored the account key from a backup. */
function unvouchedKeys(c: Context): string[] {
  const unvouched = (c.vault.mls.account()?.unvouched ?? []).map(toHex);
  const linked = Object.values(c.account.r.linked);
  return otherKeys(c).filter((key) => unvouched.includes(key) && !linked.includes(key));
}

/** Returns those of the keys that have a marker of a logout. */
async function markedKeys({ server }: Context, keys: readonly string[]): Promise<string[]> {
  const files = keys.length > 0 ? await listFiles(server, LEFT).catch(ignorePermanent) : undefined;
  return keys.filter((key) => files?.some(({ name }) => name === leftName(key)));
}

/**
 * Replaces the account key if it has signed a revoked device, and takes the devices that have logged out off the list.
 * A device without the account key would unlink all others, so unless the user has `asked`, it leaves that to the list's signer.
 */
export async function dropRevoked(c: Context, asked = false): Promise<void> {
  const { account, server } = c;
  const { r } = account;
  const stillListed = (keys: readonly string[]) => otherKeys(c).filter((key) => keys.includes(key));
  const isLinked = () => account.view().state === "linked" && !account.leaving;
  await finishReplacing(c);
  if (!isLinked()) return;

  const named = everListed(c, r.revoked ?? []);
  if (account.view().canLink) r.revoked = named; // otherwise an archive may yet show a list with the others
  const orphaned = (await orphanedKeys(c)).filter((key) => !named.includes(key));
  const marked = await markedKeys(c, orphaned);
  const holders = (c.vault.mls.account()?.holders ?? []).map(toHex);
  const left = marked.filter((key) => !holders.includes(key)); // a holder takes itself off the list
  const gone = [...named, ...orphaned];
  const revoked = gone.filter((key) => !left.includes(key));
  const signer = listedKeys(c).at(-1)!;
  const { canLink } = account.view();
  if (revoked.length > 0 && (canLink || asked || named.length > 0 || gone.includes(signer) || signer === toHex(c.vault.key))) {
    r.exposed ||= !!r.backup || (await hasBackup(server));
    const isDue = () => isLinked() && (stillListed(revoked).length > 0 || everListed(c, named).length > 0);
    await replaceKey(c, () => (isDue() ? [...gone, ...unvouchedKeys(c)] : undefined));
    r.revoked = [];
    await account.save();
  } else if (left.length > 0 && canLink) {
    await c.identity.change(() =>
      account.view().canLink && stillListed(left).length > 0 ? c.vault.mls.signList(false, [], left.map(fromHex)) : undefined,
    );
  }
  for (const key of marked) if (!otherKeys(c).includes(key)) await deleteFiles(server, leftName(key));
}

/** Runs at the start of a session. */
export async function checkDevices(c: Context): Promise<void> {
  const { state, canLink } = c.account.view();
  if (state === "linked" && !canLink && !c.account.leaving) await withdrawLogout(c); // the app may have been killed during one
  await dropRevoked(c);
}

/** Takes this device off the list. Without the account key, it asks another device to, which then need not replace that key. */
export async function unlist(c: Context): Promise<void> {
  const { account, vault } = c;
  await c.identity.change(() => (account.view().canLink ? vault.mls.signList(false, [], [vault.key]) : undefined));
  if (account.view().state !== "linked") return;
  await putFile(c.server, leftName(toHex(vault.key)), Uint8Array.of(1)).catch((e: unknown) => isOverQuota(e) || ignorePermanent(e));
}

/** Deletes the request that `unlist` may have left. */
export async function withdrawLogout({ server, vault }: Context): Promise<void> {
  await deleteFiles(server, leftName(toHex(vault.key))).catch(ignorePermanent);
}
