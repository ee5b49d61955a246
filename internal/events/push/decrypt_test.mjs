// Reads a Web Push request as JSON from standard input, verifies its VAPID token, and prints
// the token's claims and the decrypted payload.
import { createECDH, createPublicKey, verify } from "node:crypto";
import { readFileSync } from "node:fs";
import { Buffer } from "node:buffer";
import process from "node:process";
import { decrypt } from "http_ece";

const request = JSON.parse(readFileSync(0, "utf8"));
const bytes = (text) => Buffer.from(text, "base64");

const [, signed, signature, k] = /^vapid t=(.+)\.(.+), k=(.+)$/.exec(request.authorization);
const [x, y] = [1, 33].map((at) =>
  bytes(k)
    .subarray(at, at + 32)
    .toString("base64url"),
);
const key = createPublicKey({ format: "jwk", key: { kty: "EC", crv: "P-256", x, y } });
if (!verify("sha256", Buffer.from(signed), { key, dsaEncoding: "ieee-p1363" }, bytes(signature))) {
  throw new Error("the VAPID signature is wrong");
}

const privateKey = createECDH("prime256v1");
privateKey.setPrivateKey(bytes(request.privateKey));
const payload = decrypt(bytes(request.body), { version: "aes128gcm", privateKey, authSecret: bytes(request.auth) });

const claims = JSON.parse(bytes(signed.split(".")[1]));
process.stdout.write(JSON.stringify({ ...claims, key: bytes(k).toString("base64"), content: JSON.parse(payload) }));
