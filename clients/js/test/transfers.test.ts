// Files through proxies, portals and links that drop, against the real server: without a host, and on one.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { after, before, describe, test, type TestContext } from "node:test";
import { withLatency } from "../../../web/test/realistic.mjs";
import { encryptFile } from "../src/encryption/files.js";
import * as hostSdk from "../src/host/index.js";
import { ParleyError, type Client } from "../src/index.js";
import { Device, messages } from "./encrypted.js";
import { bodyLimit, Front, page, problem, type Intercept } from "./front.js";
import { host, Phones, type Phone } from "./hosted.js";
import { Parley } from "./parley.js";
import { eventually, until } from "./wait.js";

let parley: Parley;
let phones: Phones;
let count = 0;

before(async () => {
  parley = await Parley.start();
  phones = new Phones({ ...hostSdk, ParleyError }, parley);
});

after(async () => {
  await phones?.close();
  await parley.stop();
});

const { request: _, ...releasedFiles } = host.files;
type Platform = "web" | "phone" | "released phone";

/** A user alone in a group, behind a link and a web server. `open` starts their client, also again. */
async function alone(t: TestContext, platform: Platform, encrypted = false, setUp: (front: Front) => string | void = () => {}) {
  const front = await Front.start(t, Number(parley.address.split(":")[1]));
  const net = await withLatency(front.port, { latency: 0 });
  t.after(net.close);
  const [user, url] = [`ann${count++}`, `ws://127.0.0.1:${net.port}${setUp(front) ?? ""}/ws`];
  const [device, directory] = [new Device(parley, user), mkdtempSync(parley.dir + "/phone-")];
  const on = { ...host, mls: encrypted ? host.mls : undefined, files: platform === "phone" ? host.files : releasedFiles };
  async function open(): Promise<Client> {
    if (platform !== "web") ann.c = await phones.online(user, { url, directory }, on);
    else ann.c = (await device.open({ url, ...(!encrypted && { encryption: undefined as never }) })).c;
    await until("online", () => ann.c.connection.status === "online");
    return ann.c;
  }
  const ann = { c: undefined as unknown as Client, id: "", front, net, device, open, lines, fetched, tickets, arrives };
  async function lines(): Promise<(string | undefined)[]> {
    return (await messages(ann.c, ann.id)).map((m) => m.text ?? m.caption);
  }
  async function fetched(media: string): Promise<Buffer> {
    if (platform !== "web") return readFileSync((await (ann.c as Phone).download(ann.id, media)).path);
    return Buffer.from(await (await fetch(await ann.c.url(ann.id, media))).arrayBuffer());
  }
  function tickets(): number {
    return new Set(front.requests.filter((q) => q.method !== "GET").map((q) => q.path)).size;
  }
  /** Waits for the first message, and checks its file. */
  async function arrives(file: Buffer): Promise<void> {
    const { media } = await until("the file", async () => {
      assert.equal(ann.c.drafts(ann.id)[0]?.error, undefined);
      return (await messages(ann.c, ann.id).catch(() => []))[0];
    });
    assert.ok((await fetched(media[0]!)).equals(file));
  }
  ann.id = (await (await open()).createGroup("Alone", [], { encrypted })).id;
  t.after(() => ann.c.close());
  return ann;
}

/** Intercepts the first request that matches. */
function first(matches: (method: string, offset: number) => boolean, answer: Intercept): Intercept {
  let done = false;
  return (q, r) => !done && matches(q.method!, Number(q.headers["upload-offset"])) && (done = true) && answer(q, r);
}

const portals: Record<string, Intercept> = {
  "a page": (_, r) => page(r),
  "a 404": (_, r) => page(r, 404),
  "a redirect": (q, r) => (q.url === "/login" ? page(r) : r.writeHead(302, { Location: "/login" }).end()),
};

for (const platform of ["web", "phone"] as const) {
  describe(platform, { concurrency: true }, () => {
    for (const encrypted of [false, true]) {
      const kind = encrypted ? "encrypted" : "plain";

      test(`${kind}: 5 MB over a link that drops every 3 MB cost at most 6.5 MB each way, and one ticket`, async (t) => {
        const [ann, file] = [await alone(t, platform, encrypted), randomBytes(5e6)];
        ann.net.link.dropEvery = 3e6;
        const media = await ann.c.upload(ann.id, file);
        await ann.c.send(ann.id, "file", { media: [media] });
        await until("it is sent", () => ann.c.drafts(ann.id).length === 0);
        if (platform === "web" && !encrypted) ann.net.link.dropEvery = Infinity; // the app fetches that URL itself
        assert.ok((await ann.fetched(media)).equals(file));
        t.diagnostic(`${ann.net.up.bytes} bytes up, ${ann.net.down.bytes} down`);
        assert.ok(ann.net.up.bytes <= 6.5e6 && ann.net.down.bytes <= 6.5e6 && ann.net.down.bytes > 5e6);
        assert.equal(ann.tickets(), 1);
      });

      test(`${kind}: a draft continues after a restart with its ticket, and its finished file is not sent again`, async (t) => {
        const [ann, file] = [await alone(t, platform, encrypted), randomBytes(3e6)];
        let held = false;
        ann.front.intercept = first(
          (_, offset) => offset > 1.5e6,
          () => (held = true),
        );
        await ann.c.sendFiles(ann.id, [{ file: randomBytes(900_000) }, { file }], { caption: "files" });
        await ann.c.send(ann.id, "after");
        await until("half is sent", () => held);
        await ann.c.close();
        const before = ann.front.requests.length;
        await ann.open();
        await eventually(ann.lines, ["files", "after"]);
        assert.ok(ann.front.requests.slice(before).reduce((sum, q) => sum + q.size, 0) < 1.6e6);
        assert.equal(ann.tickets(), 2);
        assert.ok((await ann.fetched((await messages(ann.c, ann.id))[0]!.media[1]!)).equals(file));
      });

      test(`${kind}: after an expired ticket, a new one continues at the same offset`, async (t) => {
        const [ann, file] = [await alone(t, platform, encrypted), randomBytes(2e6)];
        ann.front.intercept = first(
          (_, offset) => offset > 500_000,
          (_, r) => problem(r, 403),
        );
        await ann.c.sendFile(ann.id, file);
        await ann.arrives(file);
        const offsets = ann.front.requests.filter((q) => q.method === "PATCH").map((q) => q.offset);
        assert.deepEqual([ann.tickets(), offsets], [2, [...offsets].sort((a, b) => a - b)]);
        // The first ticket's copy of the key must not outlive the message.
        await eventually(async () => (await ann.device.stored()).includes("upload/"), false);
      });
    }

    test("a file of 1,000,000 bytes takes one request", async (t) => {
      const ann = await alone(t, platform);
      await ann.c.upload(ann.id, randomBytes(1e6));
      assert.deepEqual(ann.front.methods, ["PUT"]);
    });

    test("20 MB pass a proxy's limit of 1 MiB without a refusal, and a larger file with at most one", async (t) => {
      const ann = await alone(t, platform);
      ann.front.intercept = bodyLimit;
      const refused = () => ann.front.requests.filter((q) => q.size > 2 ** 20).length;
      await ann.c.upload(ann.id, Buffer.alloc(20e6, 1));
      assert.equal(refused(), 0);
      await ann.c.upload(ann.id, Buffer.alloc(33e6, 2));
      assert.ok(refused() <= 1);
    });

    test("an upload starts again if the server has lost its part, and continues after a wrong offset", async (t) => {
      const [ann, file] = [await alone(t, platform), randomBytes(2e6)];
      ann.front.intercept = first(
        (_, offset) => offset > 100_000,
        (_, r) => r.writeHead(204, { "Upload-Offset": 0 }).end(),
      );
      await ann.c.sendFile(ann.id, file);
      await ann.arrives(file);
    });

    test("a wrong digest after the last piece is tried once more, and then refused", async (t) => {
      const ann = await alone(t, platform);
      let offset = 0;
      ann.front.intercept = (q, r) => {
        offset += Number(q.resume().headers["content-length"] ?? 0);
        if (offset < 1_100_000) return r.writeHead(204, { "Upload-Offset": offset }).end();
        offset = 0;
        return q.on("end", () => problem(r, 422));
      };
      await assert.rejects(ann.c.upload(ann.id, randomBytes(1_100_000)), { code: "refused" });
      assert.equal(ann.front.methods.filter((method) => method === "HEAD").length, 2);
    });

    for (const [name, portal] of Object.entries(portals)) {
      test(`${name} from a captive portal is not taken for an upload or a download`, async (t) => {
        const [ann, file] = [await alone(t, platform, platform === "web"), randomBytes(1_000)];
        ann.front.intercept = portal;
        await ann.c.sendFile(ann.id, file);
        await until("an attempt has failed", () => ann.c.drafts(ann.id)[0]!.error ?? ann.c.drafts(ann.id)[0]!.upload?.failures);
        ann.front.intercept = () => false;
        await ann.arrives(file);
        const media = await ann.c.upload(ann.id, file);
        await ann.c.send(ann.id, "other", { media: [media] });
        await until("it is sent", () => ann.c.drafts(ann.id).length === 0);
        ann.front.intercept = portal;
        await assert.rejects(ann.fetched(media), { code: "network" });
      });
    }

    for (const status of [400, 408]) {
      test(`a server's time-out with ${status} is temporary, and is named`, async (t) => {
        const ann = await alone(t, platform, false, (front) => void (front.onlyPut = true));
        ann.front.intercept = (q, r) => q.method === "PUT" && problem(r, status);
        await assert.rejects(ann.c.upload(ann.id, randomBytes(100)), { code: "network", message: "upload timed out" });
      });
    }

    test("a proxy that passes only PUT gets the whole file", async (t) => {
      const [ann, file] = [await alone(t, platform, false, (front) => void (front.onlyPut = true)), randomBytes(2e6)];
      await ann.c.sendFile(ann.id, file);
      await ann.arrives(file);
      assert.deepEqual(ann.front.methods.slice(0, 2), ["HEAD", "PUT"]);
    });

    const layouts: Record<string, Front["route"]> = {
      "below the prefix": (path) => (path.startsWith("/chat/") ? path.slice(5) : undefined),
      "at the root": (path) => (path.startsWith("/v1/") ? path : path.startsWith("/chat/ws") ? path.slice(5) : undefined),
    };
    for (const [name, route] of Object.entries(layouts)) {
      test(`with a WebSocket at /chat/ws, files, pictures and backups work ${name}`, async (t) => {
        const [ann, file] = [await alone(t, platform, true, (front) => ((front.route = route), "/chat")), randomBytes(1_000)];
        const gif = Buffer.from("GIF89a" + "x".repeat(30));
        const picture = await ann.c.uploadPicture(gif, { type: "image/gif" });
        await ann.c.setProfile({ picture });
        assert.equal(await (await fetch(await ann.c.pictureUrl(picture))).text(), gif.toString());
        await ann.c.sendFile(ann.id, file);
        await ann.arrives(file);
        await ann.c.encryption.enableBackup();
        const strayed = ann.front.requests.filter(({ path }) => !route(path)).map(({ path }) => path);
        assert.deepEqual(strayed, name === "at the root" ? ["/chat/v1/media/probe"] : []);
      });
    }
  });
}

describe("keys and released hosts", { concurrency: true }, () => {
  test("a key is used again only for the same plaintext", async () => {
    const sealed = await encryptFile(new Blob(["one"]));
    const used = { ...sealed, media: new Uint8Array(), type: "" };
    assert.deepEqual((await encryptFile(new Blob(["one"]), used)).sha256, sealed.sha256);
    assert.notDeepEqual((await encryptFile(new Blob(["two"]), used)).key, sealed.key);
  });

  test("on a host, a file that changes during its upload gets a new key, and starts at 0", async (t) => {
    const [ann, path, changed] = [await alone(t, "phone", true), parley.dir + "/changing", Buffer.alloc(2e6, 2)];
    const heads: Buffer[] = [];
    writeFileSync(path, Buffer.alloc(2e6, 1));
    const expire = first(
      (_, offset) => offset > 0,
      (_, r) => (writeFileSync(path, changed), problem(r, 403)),
    );
    ann.front.intercept = (q, r) => {
      if (q.headers["upload-offset"] === "0") q.once("data", (data: Buffer) => heads.push(data));
      return expire(q, r);
    };
    await ann.c.send(ann.id, "file", { media: [await (ann.c as Phone).upload(ann.id, { path })] });
    await ann.arrives(changed);
    // Under one key, the ciphertexts would differ as the plaintexts do.
    assert.ok(heads[0]!.subarray(0, 16).some((byte, i) => (byte ^ heads[1]![i]!) !== 3));
  });

  test("a host without resumable transfers repeats an upload whose answer is lost", async (t) => {
    const [ann, file] = [await alone(t, "released phone"), randomBytes(2e6)];
    ann.front.intercept = first(
      (method) => method === "PUT",
      (q, r) => void (r.writeHead = () => (q.socket.destroy(), r)),
    );
    await ann.c.sendFile(ann.id, file);
    await ann.arrives(file);
    assert.ok(ann.front.methods.filter((method) => method === "PUT").length > 1);
  });

  test("a host without resumable transfers sends the whole file, and is not deceived by a portal", async (t) => {
    const [ann, file] = [await alone(t, "released phone"), randomBytes(2e6)];
    ann.front.intercept = portals["a page"]!;
    await assert.rejects(ann.c.upload(ann.id, randomBytes(100)), { code: "network" });
    ann.front.intercept = () => false;
    await ann.c.sendFile(ann.id, file);
    await ann.arrives(file);
    assert.ok(!ann.front.methods.includes("PATCH"));
  });
});
