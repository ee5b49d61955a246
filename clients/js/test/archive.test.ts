// Codes and archive files, against the vector that the Go SDK reads too.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { encrypt } from "../src/age.js";
import { fileMax, seal, unseal } from "../src/encryption/archive.js";
import { linkCodeOf, newKeys, parseLinkCode, parseRecoveryCode, recoveryCodeOf } from "../src/encryption/codes.js";
import { covering, fromWire } from "../src/encryption/spans.js";

type Vector = Record<"recovery" | "link" | "user" | "device" | "signatureKey" | "secret" | "recipient" | "name" | "text" | "file", string>;
const v = JSON.parse(readFileSync(process.env.PARLEY_JS + "../../client/internal/archive/testdata/vector.json", "utf8")) as Vector;
const file = new Uint8Array(Buffer.from(v.file, "base64"));
const readers = new Map([
  [v.link, async (code: string) => linkCodeOf(await parseLinkCode(code))],
  [v.recovery, async (code: string) => recoveryCodeOf(await parseRecoveryCode(code))],
]);

test("the vector's codes and file are read", async () => {
  const keys = await parseRecoveryCode(v.recovery);
  assert.deepEqual([keys.recipient, keys.secret], [v.recipient, v.secret]);
  assert.deepEqual(await parseLinkCode(v.link), {
    userHash: v.user,
    device: v.device,
    key: v.signatureKey,
    secret: v.secret,
    recipient: v.recipient,
  });
  const { records } = await unseal(keys, v.user, v.name, file);
  assert.deepEqual(
    records.map((r) => r.message?.content?.text ?? !!r.conversation),
    [true, v.text],
  );
});

test("a code survives white space and letter case, and no typing error", async () => {
  for (const [code, read] of readers) {
    assert.equal(await read(` ${code.slice(0, 9)} \u00a0${code.slice(9, 40).toLowerCase()}\r\n\t${code.slice(40)}\n`), code);
    for (let i = 0; i < code.length; i++) {
      for (const typo of [
        code.slice(0, i),
        code.slice(0, i) + code.slice(i + 1),
        code.slice(0, i) + (code[i] === "7" ? "6" : "7") + code.slice(i + 1),
      ]) {
        await assert.rejects(read(typo), { code: "bad_request", reason: "mistyped_code" }, typo);
      }
    }
    for (const other of [v.link, v.recovery, "PARLEY-SAFETY-123"]) {
      if (other !== code) await assert.rejects(read(other), { reason: "wrong_code_kind" });
    }
  }
});

test("a bad file is refused with its cause", async () => {
  const keys = await parseRecoveryCode(v.recovery);
  const raw = (...bytes: number[]) => encrypt(keys.recipient, Uint8Array.from(bytes));
  const cases: [string, Uint8Array, string][] = [
    ["empty", new Uint8Array(), "damaged"],
    ["truncated", file.subarray(0, -1), "damaged"],
    ["extended", Uint8Array.of(...file, 0), "damaged"],
    ["altered", file.map((b, i) => b + Number(i === file.length - 20)), "damaged"],
    ["renamed", await seal(keys, v.user, "index", 0, []), "damaged"],
    ["other user", await seal(keys, v.device, v.name, 0, []), "damaged"],
    ["other recipient", await seal(await newKeys(), v.user, v.name, 0, []), "damaged"],
    ["other secret", await seal({ ...keys, secret: v.device }, v.user, v.name, 0, []), "older"],
    ["no header", await raw(0), "damaged"],
    ["short record", await raw(5, 1), "damaged"],
    ["large record", await raw(0xff, 0xff, 0xff, 0x7f), "oversized"],
    ["large file", new Uint8Array(fileMax + 1), "oversized"],
    ["newer", await raw(4, 0x0a, 2, 0x08, 2), "newer_format"],
  ];
  for (const [name, bytes, reason] of cases) await assert.rejects(unseal(keys, v.user, v.name, bytes), { reason }, name);
});

test("spans are shortened by closing their smallest gaps, and another device's are put in order", () => {
  assert.deepEqual(
    covering(
      [
        [1, 1],
        [10, 10],
        [12, 12],
        [30, 31],
        [34, 34],
      ],
      3,
    ),
    [
      [1, 1],
      [10, 12],
      [30, 34],
    ],
  );
  assert.deepEqual(
    fromWire(
      [
        { from: 8, to: 2 ** 60 },
        { from: 5, to: 4 },
        { from: 0, to: 2 },
        { from: 3, to: 3 },
      ],
      9,
    ),
    [
      [1, 3],
      [8, 9],
    ],
  );
});
