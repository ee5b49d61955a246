// Files: put where the server says, and found where it says.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { ParleyError } from "../src/index.js";
import { Tickets } from "../src/media.js";
import { refuse, room, state, withFake, withRealSocket } from "./fake.js";

const micros = (inMs: number): number => (Date.now() + inMs) * 1_000;

test("a file is put with its type, and its digest was said before", withRealSocket(async (fake) => {
  const got: { q: IncomingMessage; body: Buffer }[] = [];
  let status = 201;
  const http = createServer((q, r) => {
    const parts: Buffer[] = [];
    q.on("data", (d: Buffer) => parts.push(d)).on("end", () => {
      got.push({ q, body: Buffer.concat(parts) });
      r.writeHead(status).end();
    });
  });
  await new Promise<void>((resolve) => http.listen(0, "127.0.0.1", resolve));
  try {
    const { c, s } = await fake.online([state()]);
    const url = `http://127.0.0.1:${(http.address() as AddressInfo).port}/v1/media/abc`;
    const bytes = new Uint8Array(100_000).fill(7);
    const told: number[][] = [];
    const put = async (file: Blob | Uint8Array) => {
      const done = c.upload(room(), file, { progress: (...all) => told.push(all) });
      done.catch(() => {});
      const r = await s.request();
      s.reply(r, { ticket: { media: new Uint8Array([1, 255]), url, expires: micros(60_000) } });
      return { r, done };
    };
    const { r, done } = await put(new Blob([bytes], { type: "image/png" }));
    assert.equal(await done, "01ff");
    assert.deepEqual([r.upload!.size, r.upload!.type], [100_000, "image/png"]);
    assert.deepEqual(Buffer.from(r.upload!.sha256), createHash("sha256").update(bytes).digest());
    assert.deepEqual([got[0]!.q.method, got[0]!.q.headers["content-type"], got[0]!.q.headers["content-length"]], ["PUT", "image/png", "100000"]);
    assert.ok(got[0]!.body.equals(bytes));
    assert.deepEqual(told.at(-1), [100_000, 100_000]);

    status = 413;
    const refused = await put(bytes);
    assert.equal(refused.r.upload!.type, "application/octet-stream");
    await assert.rejects(refused.done, (e) => e instanceof ParleyError && e.code === "too_large");

    const ended = new AbortController();
    ended.abort(new Error("no more"));
    const over = c.upload(room(), bytes, { signal: ended.signal });
    over.catch(() => {});
    s.reply(await s.request(), { ticket: { url, expires: micros(60_000) } });
    await assert.rejects(over, /no more/);
    assert.equal(got.length, 2);
  } finally {
    http.close();
  }
}));

test("where a file is, is asked once while the ticket lasts", withFake(async (fake) => {
  const { c, s } = await fake.online([state()]);
  const ticket = (path: string, inMs: number) => ({ ticket: { url: path, expires: micros(inMs) } });
  const two = Promise.all([c.url(room(), "0a"), c.url(room(), "0a")]);
  const r = await s.request();
  assert.deepEqual([...r.download!.media], [10]);
  s.reply(r, ticket("/v1/media/x?y=z", 3_600_000));
  const at = fake.url.replace("ws:", "http:").replace(/\/ws$/, "");
  assert.deepEqual(await two, [`${at}/v1/media/x?y=z`, `${at}/v1/media/x?y=z`]);
  assert.equal(await c.url(room(), "0a"), `${at}/v1/media/x?y=z`);

  const refused = c.url(room(), "0b");
  refused.catch(() => {});
  s.reply(await s.request(), refuse(2001));
  await assert.rejects(refused, (e) => e instanceof ParleyError && e.code === "not_member");
  const again = c.url(room(), "0b"); // a refusal is not kept
  s.reply(await s.request(), ticket("https://files.example/b", 3_600_000));
  assert.equal(await again, "https://files.example/b");
}));

test("where a file is, is asked again before the ticket can have ended, whatever the clocks say", async () => {
  const [date, since] = [Date.now, performance.now.bind(performance)];
  const tickets = new Tickets();
  let asked = 0;
  const get = () => tickets.get("0a", async () => ({ url: String(++asked) }));
  const pass = (minutes: number, shown: number) => {
    performance.now = () => since() + minutes * 60_000;
    Date.now = () => date() + shown * 60_000;
  };
  try {
    assert.equal(await get(), "1");
    pass(40, -120); // it was set back
    assert.equal(await get(), "1");
    pass(50, -120);
    assert.equal(await get(), "2");
    pass(51, -60); // the device slept
    assert.equal(await get(), "3");
  } finally {
    Date.now = date;
    performance.now = since;
  }
});
