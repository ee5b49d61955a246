// The files of a link or a backup: age files of records, each after its length. See docs/internals/format/archive.md.
import { ParleyError, reasonOf } from "../errors.js";
import { fromHex, toHex } from "../wire/bytes.js";
import { encode, join, unmarshal, type Init } from "../wire/codec.js";
import type * as wire from "../wire/schema.js";
import { loadAge, type ReadKeys, type WriteKeys } from "./codes.js";

const VERSION = 1;
export const fileMax = 8 * 1024 * 1024;
export const recordMax = 6 * 1024 * 1024;

export const damaged = (why: string): ParleyError =>
  new ParleyError("bad_request", "the archive is damaged or truncated: " + why, { reason: "damaged" });
export const older = (why: string): ParleyError =>
  new ParleyError("bad_request", "the archive is older than expected: " + why, { reason: "older" });
export const oversized = (what: string, limit: number): ParleyError =>
  new ParleyError("too_large", `the archive is too large: ${what} has more than ${limit} bytes`, { reason: "oversized" });

export const encodeRecord = (record: Init<wire.ArchiveRecord>): Uint8Array => encode("proto", "ArchiveRecord", record);

/** Returns an age file of encoded records. */
export async function encryptRecords(recipient: string, records: readonly Uint8Array[]): Promise<Uint8Array> {
  return (await loadAge()).encrypt(recipient, join("proto", records) as Uint8Array);
}

/** Returns the records of an age file. Each is decoded when it is asked for. */
export async function decryptRecords(identity: string, file: Uint8Array): Promise<Generator<wire.ArchiveRecord, undefined>> {
  if (file.length > fileMax) throw oversized("a file", fileMax);
  const age = await loadAge();
  return recordsIn(await age.decrypt(identity, file).catch((e: unknown) => Promise.reject(damaged(reasonOf(e).slice(0, 200)))));
}

function* recordsIn(bytes: Uint8Array): Generator<wire.ArchiveRecord, undefined> {
  for (let at = 0; at < bytes.length;) {
    let size = 0;
    for (let shift = 1, more = true; more; shift *= 0x80) {
      const byte = bytes[at++];
      if (byte === undefined || shift > 2 ** 63) throw damaged("a record is incomplete");
      size += (byte & 0x7f) * shift;
      more = byte > 0x7f;
    }
    if (size > recordMax) throw oversized("a record", recordMax);
    if (at + size > bytes.length) throw damaged("a record is incomplete");
    let record: wire.ArchiveRecord;
    try {
      record = unmarshal("ArchiveRecord", bytes.subarray(at, at + size));
    } catch (e) {
      throw damaged(reasonOf(e));
    }
    at += size;
    yield record;
  }
}

/** Returns a file with a header and records. `number` is 0 except in an index. */
export async function seal(
  keys: WriteKeys,
  userHash: string,
  name: string,
  number: number,
  records: readonly Uint8Array[],
): Promise<Uint8Array> {
  const header = { version: VERSION, secret: fromHex(keys.secret), user: fromHex(userHash), name, number, at: Date.now() * 1000 };
  const file = await encryptRecords(keys.recipient, [encodeRecord({ header }), ...records]);
  if (file.length > fileMax) throw oversized("a file", fileMax);
  return file;
}

/** Checks that a file belongs to an archive under a name. age does not authenticate a sender; the secret does. */
export async function unseal(
  keys: ReadKeys,
  userHash: string,
  name: string,
  file: Uint8Array,
): Promise<{ number: number; records: wire.ArchiveRecord[] }> {
  const records = await decryptRecords(keys.identity, file);
  const header = records.next().value?.header;
  if (!header?.version) throw damaged("it has no header");
  if (header.version > VERSION) {
    throw new ParleyError("bad_request", `the archive has the newer format ${header.version}; upgrade the application`, {
      reason: "newer_format",
    });
  }
  if (toHex(header.secret) !== keys.secret) throw older("it was made for another code");
  if (toHex(header.user) !== userHash) throw damaged("it belongs to another user");
  if (header.name !== name) throw damaged(`${name} was stored under another name`);
  return { number: header.number, records: [...records] };
}
