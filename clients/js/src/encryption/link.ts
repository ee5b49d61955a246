// Linking: an old device signs a new one into the user's list, and uploads the history for it.
import type { Device } from "../api.js";
import { ParleyError } from "../errors.js";
import { deviceView } from "../views.js";
import { fromHex, toHex } from "../wire/bytes.js";
import { encryptRecords } from "./archive.js";
import { adoptBackup } from "./backup.js";
import { hashOf, linkCodeOf, newKeys, parseLinkCode, type LinkRequest } from "./codes.js";
import { Committer } from "./committer.js";
import type { Context } from "./context.js";
import { checkParts, everything, readAll, writeIndex, writeParts } from "./export.js";
import { checkArchives, importAccounts, importHistory, readIndex, type Index } from "./import.js";
import { notLinked } from "./identity.js";
import { DAY } from "./keys.js";
import { ignorePermanent } from "./server.js";
import type { Transfer } from "./transfer.js";
import { deleteFiles, listFiles, putFile } from "./user-files.js";

const linkedMax = 64;

const directoryOf = (device: string): string => `link/${device}/`;
/** Names a file that tells the user's other devices that a code is used. It expires like the code. */
const usedName = async (secret: string): Promise<string> => `link/used/${toHex((await hashOf(fromHex(secret))).subarray(0, 16))}`;
const isListed = (c: Context, key: string): boolean => !!c.vault.mls.account()?.devices.some((listed) => toHex(listed) === key);

/** Returns the code that a new device shows. */
export async function linkCode(c: Context): Promise<string> {
  const {
    account,
    vault,
    core: {
      meta: { device },
    },
  } = c;
  const { r } = account;
  if (!r.code || Math.abs(Date.now() - r.code.at) > DAY) {
    await deleteFiles(c.server, directoryOf(device));
    r.code = { ...(await newKeys()), at: Date.now() };
    await account.save();
  }
  const { code } = r;
  // The history ends when the code is scanned, so this device must be able to read everything from now on.
  await c.synced();
  for (const room of c.rooms.all().filter(({ id, r: { joined } }) => !joined && c.core.conversations.get(id)?.r.left === false)) {
    await c.rooms
      .run(room, async () => {
        if (!room.r.joined) await new Committer(c, room).prepare(true);
      })
      .catch(ignorePermanent);
  }
  return linkCodeOf({ ...code, userHash: vault.hash(c.me), device, key: toHex(vault.key) });
}

/** Imports what the old device has uploaded, and returns false if it has not finished yet. */
export async function takeLink(c: Context, transfer: Transfer): Promise<boolean> {
  const {
    account,
    core: {
      meta: { device },
    },
  } = c;
  const { code } = account.r;
  if (!code) throw new ParleyError("bad_request", "this device shows no link code; call linkCode first", { reason: "no_link" });
  let index: Index | undefined;
  try {
    index = await readIndex(c, code, directoryOf(device));
    if (!index) return false;
    await checkArchives(c, code, [index], transfer);
  } catch (e) {
    // The old device refuses this code from now on, so `linkCode` must make another.
    if (e instanceof ParleyError && e.reason) account.r.code = { ...code, at: 0 };
    await account.save();
    throw e;
  }
  await importAccounts(c, [index]);
  if (index.backup) await adoptBackup(c, index.backup);
  await importHistory(c, code, [index], false, transfer);
  account.r.code = undefined;
  await account.save();
  await deleteFiles(c.server, index.directory).catch(() => {}); // it expires anyway
  return true;
}

async function checkCode(c: Context, code: string): Promise<{ request: LinkRequest; device: Device }> {
  const request = await parseLinkCode(code);
  const { r } = c.account;
  const refused = (message: string, reason: "other_user" | "unknown_device" | "used_code") =>
    new ParleyError("bad_request", message, { reason });
  if (request.userHash !== c.vault.hash(c.me)) throw refused("the link code is from another user's device", "other_user");
  const device = (await c.server.ask({ devices: {} }, "devices")).devices.map(deviceView).find(({ id }) => id === request.device);
  if (!device || device.current) throw refused("the link code is not from another signed-in device of this user", "unknown_device");
  const files = new Set((await listFiles(c.server, "link/")).map(({ name }) => name));
  const answered = r.link?.secret !== request.secret && files.has(directoryOf(request.device) + "index");
  if (answered || r.used.includes(request.recipient) || files.has(await usedName(request.secret))) {
    throw refused("the link code was already used", "used_code");
  }
  await c.identity.refresh();
  if (!c.account.view().canLink) throw notLinked();
  return { request, device };
}

export const describeLink = async (c: Context, code: string): Promise<Device> => (await checkCode(c, code)).device;

export async function link(c: Context, code: string, transfer: Transfer): Promise<void> {
  const {
    request: { device, key, recipient, secret },
  } = await checkCode(c, code);
  const {
    account,
    vault: { mls },
  } = c;
  const { r } = account;
  await readAll(c);
  if (r.link?.secret !== secret) r.link = { recipient, secret, directory: directoryOf(device), number: 0, parts: [], todo: everything(c) };
  const archive = r.link;
  await checkParts(c, archive);
  await writeParts(c, archive, transfer);
  r.linked = Object.fromEntries([...Object.entries(r.linked), [device, key] as const].slice(-linkedMax));
  await account.save();
  await c.identity.change(() => {
    if (!mls.account()?.holder) throw notLinked();
    return isListed(c, key) ? undefined : mls.signList(false, [fromHex(key)]);
  });
  await writeIndex(c, archive, r.backup);
  r.link = undefined;
  r.used = [...r.used, recipient].slice(-linkedMax);
  await account.save();
  await putFile(c.server, await usedName(secret), await encryptRecords(recipient, [])).catch(() => {}); // the link itself has succeeded
}
