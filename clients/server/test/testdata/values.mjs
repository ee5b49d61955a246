// Prints the results that values.test.mjs checks. The programs beside it take the same steps.
import { createReadStream, readFileSync } from "node:fs";
import { Readable } from "node:stream";
import { Parley, signToken, verifyWebhook } from "@parleychat/server";

const { url, mock, down, key, keys, chat, untouched, calls } = JSON.parse(readFileSync("input.json", "utf8"));
const via = (behaviour, options) => new Parley({ url: `${mock}/${behaviour}`, key, ...options });
const special = { $unset: undefined, $stream: Readable.from([{}]), $nan: NaN, $function: () => "ann", $badTime: new Date(NaN) };

function fill(value) {
  if (typeof value === "string" && value in special) return special[value];
  if (value && typeof value === "object") for (const name of Object.keys(value)) value[name] = fill(value[name]);
  return value;
}

async function outcome(call) {
  try {
    await (await call())?.next?.();
    return "success";
  } catch (error) {
    return error.message;
  }
}

const out = { table: [], refused: [] };
const parley = new Parley({ url, key });
const file = { name: "invoice.txt", type: "text/plain", content: readFileSync("invoice.txt") };
const blob = new File([file.content], file.name, file);
const files = [file, blob, { content: blob }, { ...file, content: createReadStream("invoice.txt") }, { ...file, content: blob.stream() }];
for (const source of files) {
  const { seq } = await parley.sendFile(chat, source, { from: "ann", notice: true, text: "Paid" });
  await parley.editAnyMessage(chat, seq, { text: "Delivered", card: { type: "shop.order" } });
}
out.files = files.length;
out.tokens = { 42: await signToken(keys, 42), 7: await signToken(keys, 7n, { ttl: "60", claims: { tenant: undefined } }) };
await parley.postMessage(chat, { from: "ann", text: "Here", card: { type: "location", latitude: 1, longitude: 2, adress: "x" } });
await parley.inspectUser({ toString: () => "ann" });

const sendWith = (field) => (value) => parley.sendFile(chat, { ...file, [field]: value }, { from: "ann" });
const each = (fields, use) => Object.fromEntries(fields.map((field) => [field, use(field)]));
const required = {
  ...each(["name", "type", "content"], sendWith),
  ...each(["url", "key"], (field) => (value) => via("pass", { [field]: value })),
  user: (value) => signToken(keys, value),
  keys: (value) => signToken(value, "ann"),
};
const optional = {
  ...each(["width", "height", "duration"], sendWith),
  ...each(["attempts", "timeout", "deadline", "fetch"], (field) => (value) => via("pass", { [field]: value })),
  ...each(["ttl", "kid", "claims"], (field) => (value) => signToken(keys, "ann", { [field]: value })),
  ...each(["signal", "idempotencyKey"], (field) => (value) => parley.postMessage(chat, { from: "ann", text: "x" }, { [field]: value })),
  text: (text) => parley.sendFile(chat, file, { from: "ann", text }),
  options: (value) => parley.inspectUser("ann", value),
  query: (value) => parley.eraseUser("nobody", value),
};
for (const [field, use] of Object.entries({ ...required, ...optional })) {
  const values = [true, [1], Promise.resolve("x"), Readable.from([{}]), new Date(), ...(field in required ? [undefined, null] : [])];
  for (const value of values) out.refused.push([field, await outcome(() => use(value))]);
}
for (const parts of [undefined, null, 7, { text: "x" }, Promise.resolve(["x"]), function* () {}, new Map(), Buffer.from("x")]) {
  out.refused.push(["parts", await outcome(() => parley.streamReply(untouched, parts, { from: "ann" }))]);
}
for (const terms of [{ until: new Date() }, { reason: "spam" }]) {
  out.refused.push(["options: .* suspendUserWith", await outcome(() => parley.suspendUser("ann", terms))]);
}
out.refused.push(["headers", await outcome(() => verifyWebhook("whsec_c2VjcmV0", "[]"))]);

for (const call of calls) {
  const client = via(call.sameAs ? "echo" : "pass");
  const run = (values) => outcome(() => client[call.method.replace(/-(\w)/g, (_, letter) => letter.toUpperCase())](...fill(values)));
  out.table.push([await run(call.arguments), call.sameAs && (await run(call.sameAs))]);
}

out.slow = await outcome(() => via("slow", { timeout: 0.05, deadline: 0.05 }).events({ wait: 15 }));
out.password = await outcome(() => new Parley({ url: down.replace("//", "//ann:secret@"), key, attempts: 1 }).getStats());
out.down = await outcome(() => new Parley({ url: down, key, attempts: 1 }).getStats());
for (const fault of ["hang", "trickle"]) out[fault] = await outcome(() => via(fault, { timeout: 3600, deadline: 0.2 }).getStats());
console.log(JSON.stringify(out));
