// Link codes and recovery codes. See docs/internals/format/archive.md.
import { ParleyError } from "../errors.js";
import { fromHex, randomHex, toHex, utf8 } from "../wire/bytes.js";

const LINK = "PARLEY-LINK-";
const RECOVERY = "PARLEY-RECOVERY-";
export const SAFETY = "PARLEY-SAFETY-";
const kinds = { [LINK]: "a link code", [RECOVERY]: "a recovery code", [SAFETY]: "a safety number" };
const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
const checkSize = 4;
const codeMax = 4_096;

/** An age recipient, and the secret that authenticates what is encrypted to it. Bytes are hexadecimal. */
export interface WriteKeys {
  readonly recipient: string;
  readonly secret: string;
}

export interface ReadKeys extends WriteKeys {
  readonly identity: string;
}

/** A new device's request for the user's identity and history. */
export interface LinkRequest extends WriteKeys {
  readonly userHash: string;
  readonly device: string;
  /** The device's signature key. */
  readonly key: string;
}

export const loadAge = (): Promise<typeof import("../age.js")> => import("../age.js");

let sha256 = async (bytes: Uint8Array): Promise<Uint8Array> =>
  new Uint8Array(await crypto.subtle.digest("SHA-256", bytes as Uint8Array<ArrayBuffer>));

export const hashOf = (bytes: Uint8Array): Promise<Uint8Array> => sha256(bytes);

/** Replaces Web Crypto's SHA-256 with a host's, for all clients. */
export function useSha256(hash: typeof sha256): void {
  sha256 = hash;
}

export async function newKeys(): Promise<ReadKeys> {
  const age = await loadAge();
  const identity = await age.newIdentity();
  return { identity, recipient: await age.recipientOf(identity), secret: randomHex(16) };
}

export const normalized = (code: string): string => code.replace(/\s/g, "").toUpperCase();

export const linkCodeOf = (r: LinkRequest): Promise<string> =>
  format(LINK, r.userHash + r.device + r.key + r.secret, r.recipient.toUpperCase());

export const recoveryCodeOf = (keys: ReadKeys): Promise<string> => format(RECOVERY, keys.secret, keys.identity);

export async function parseLinkCode(code: string): Promise<LinkRequest> {
  const { hex, ageKey } = await parse(LINK, code, 80);
  const recipient = ageKey.toLowerCase();
  await (await loadAge()).encrypt(recipient, new Uint8Array()).catch(() => Promise.reject(mistyped("its age recipient is invalid")));
  return { userHash: hex.slice(0, 32), device: hex.slice(32, 64), key: hex.slice(64, 128), secret: hex.slice(128), recipient };
}

export async function parseRecoveryCode(code: string): Promise<ReadKeys> {
  const { hex, ageKey } = await parse(RECOVERY, code, 16);
  const age = await loadAge();
  const recipient = ageKey.startsWith("AGE-SECRET-KEY-1") && (await age.recipientOf(ageKey).catch(() => ""));
  if (!recipient) throw mistyped("its age identity is invalid");
  return { identity: ageKey, recipient, secret: hex };
}

// Errors do not quote the code, which is secret.
const mistyped = (why: string): ParleyError =>
  new ParleyError("bad_request", "the code is mistyped or incomplete: " + why, { reason: "mistyped_code" });

async function format(prefix: string, hex: string, ageKey: string): Promise<string> {
  const bytes = fromHex(hex);
  const check = (await hashOf(Uint8Array.of(...bytes, ...utf8(ageKey)))).subarray(0, checkSize);
  const bits = [...bytes, ...check].map((b) => b.toString(2).padStart(8, "0")).join("");
  return `${prefix}${bits
    .match(/.{1,5}/g)!
    .map((five) => ALPHABET[parseInt(five.padEnd(5, "0"), 2)])
    .join("")}-${ageKey}`;
}

async function parse(prefix: keyof typeof kinds, typed: string, size: number): Promise<{ hex: string; ageKey: string }> {
  if (typed.length > codeMax) throw mistyped(`it has ${typed.length} characters`);
  const code = normalized(typed);
  if (!code.startsWith(prefix)) {
    const [, other] = Object.entries(kinds).find(([start]) => code.startsWith(start)) ?? [];
    if (other) throw new ParleyError("bad_request", `the code is ${other}, not ${kinds[prefix]}`, { reason: "wrong_code_kind" });
    throw mistyped(`${kinds[prefix]} starts with ${prefix}`);
  }
  const [, digits = "", ageKey = ""] = /^([A-Z2-7]+)-(.+)$/.exec(code.slice(prefix.length)) ?? [];
  const bits = [...digits].map((digit) => ALPHABET.indexOf(digit).toString(2).padStart(5, "0")).join("");
  const bytes = Uint8Array.from(bits.match(/.{8}/g) ?? [], (eight) => parseInt(eight, 2));
  const hex = toHex(bytes.subarray(0, size));
  if (bytes.length !== size + checkSize || (await format(prefix, hex, ageKey)) !== code) throw mistyped("its checksum is wrong");
  return { hex, ageKey };
}
