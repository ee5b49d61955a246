// What a picture reveals and how it arrives, the viewer, and the preview of a link that is sent at once.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { violations } from "./axe.mjs";
import { bubble, hasFocus, launch, logIn, longOnly, open, photo, texts, write } from "./browser.mjs";
import { backendOf, tokenOf } from "./console.mjs";
import { pageTitle, startLinkedSite } from "./linked-site.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let site, server, browser, page, errors, id;

before(async () => {
  browser = await launch();
  site = await startLinkedSite("");
  server = await startServer(["serve", "--dev", ...site.flags]);
  ({ page, errors } = await logIn(browser, server, "ann", { serviceWorkers: "block" }));
  const admin = await backendOf(server);
  ({ id } = await admin("POST /conversations", { kind: "group", title: "Album", users: [{ user: "ann" }] }));
  await open(page, "Album");
});

after(async () => {
  await browser?.close();
  await server?.stop();
  site?.stop();
});

const dialog = () => page.getByRole("dialog").last();
const button = (name) => dialog().getByRole("button", { name, exact: true });
const input = () => page.getByLabel("Message", { exact: true });
const attach = (files) => page.locator("input[type=file]").last().setInputFiles(files);
const stored = (text) => page.locator("li[data-seq]", { hasText: text }).last();
const sample = (name) => readFileSync(new URL(`positions/${name}`, import.meta.url));

/** Sends the dialog's files, and returns the bytes that the server got. */
async function send(caption) {
  await dialog().getByLabel("Caption").fill(caption);
  await button(/^Send/).click();
  await stored(caption).waitFor();
  const headers = { Authorization: `Bearer ${await tokenOf(server, "ann")}` };
  const get = async (path) => (await fetch(`${server.url}/v1/conversations/${id}/${path}`, { headers })).json();
  const { media } = (await get("messages")).messages.sort((a, b) => b.seq - a.seq)[0];
  const files = [];
  for (const file of media) {
    // The server asks for a retry while the page's own request for this file is slow.
    const ask = () => get(`media/${file}`);
    const ticket = await until("a download ticket", ask, ({ name }) => name !== "overloaded");
    assert.ok(ticket.url, JSON.stringify(ticket));
    files.push(Buffer.from(await (await fetch(new URL(ticket.url, server.url))).arrayBuffer()));
  }
  return files;
}

/** The samples' latitude of 48.1372: as the start of Exif's fractions in both byte orders, as 3GPP's fixed point, and as text. */
const latitudes = [
  ...["00000030000000010000000800000001", "30000000010000000800000001000000", "0030231f"].map((hex) => Buffer.from(hex, "hex")),
  "48.1372",
  "48,8.232",
];
const hasPosition = (bytes) => latitudes.some((latitude) => bytes.includes(latitude));

test("a picture or a video loses its position", async () => {
  const files = Object.entries({
    "exif.heic": "image/heic",
    "exif.tiff": "application/octet-stream",
    "exif.png": "image/png",
    "xmp.gif": "image/gif",
    "exif.webp": "image/webp",
    "keys.mov": "video/quicktime",
    "loci.mp4": "video/mp4",
    "tag.webm": "video/webm",
  }).map(([name, mimeType]) => ({ name, mimeType, buffer: sample(name) }));
  await attach(files);
  await button("Send").click({ trial: true });
  const received = await send("Without a place");
  for (const [i, { name, buffer }] of files.entries()) {
    assert.deepEqual([hasPosition(buffer), hasPosition(received[i]), received[i].length], [true, false, buffer.length], name);
  }
});

test("the sender is warned of a file that cannot be cleaned, and it goes as a file", async () => {
  const files = Object.entries({
    "damaged.png": sample("exif.png").subarray(0, 30),
    "unknown.jxl": Buffer.from("\xff\x0a picture", "latin1"),
    "city.tiff": sample("city.tiff"),
    "track.mp4": Buffer.concat([sample("loci.mp4"), Buffer.from("\0\0\0\x08gps ")]),
    "trailer.mov": Buffer.concat([sample("keys.mov"), Buffer.from("a camera's own data")]),
  }).map(([name, buffer]) => ({ name, mimeType: "application/octet-stream", buffer }));
  await attach([...files, { name: "code.ts", mimeType: "video/mp2t", buffer: Buffer.from("export {};") }]);
  await button("Send anyway").click({ trial: true });
  const warnings = await dialog().getByRole("alert").allTextContents();
  assert.deepEqual(
    warnings.map((text) => /\w+\.\w+/.exec(text)[0]),
    files.map(({ name }) => name),
  );
  await send("Unclean");
  await stored("Unclean").getByRole("link", { name: "Download damaged.png" }).waitFor();
});

test("the dialog takes the typed text, adds and removes photos, and can send the original", longOnly, async () => {
  const large = await photo(page, 2200, 1200, "large.jpg");
  await input().fill("Two\nlines");
  await attach(await photo(page, 60, 40));
  await button("Cancel").click();
  await attach(await photo(page, 60, 40));
  assert.equal(await dialog().getByLabel("Caption").inputValue(), "Two\nlines");
  await attach(large);
  await button("Remove lake.jpg").click();
  await dialog().getByLabel("Original quality").check();
  assert.deepEqual(await send("Original"), [large.buffer]);
  await until(
    "the input is empty",
    () => input().inputValue(),
    (text) => text === "",
  );
});

test("screenshots keep their size", longOnly, async () => {
  for (const [mimeType, width, height] of [
    ["image/png", 3840, 2160],
    ["image/webp", 2400, 1500],
    ["image/jpeg", 1170, 2532],
    ["image/png", 1080, 9000],
  ]) {
    const base64 = await page.evaluate(
      ([type, width, height]) => {
        const pen = Object.assign(document.createElement("canvas"), { width, height }).getContext("2d");
        Object.assign(pen, { fillStyle: "white" }).fillRect(0, 0, width, height);
        Object.assign(pen, { fillStyle: "black", font: "40px sans-serif" });
        for (let y = 60; y < height; y += 60) pen.fillText(`Line ${y / 60}`, 40, y);
        return pen.canvas.toDataURL(type).split(",")[1];
      },
      [mimeType, width, height],
    );
    await attach({ name: "screen", mimeType, buffer: Buffer.from(base64, "base64") });
    await send(`Screen ${width}`);
    const image = stored(`Screen ${width}`).locator(".picture img:not(.blurred)");
    assert.equal(await until("it has loaded", () => image.evaluate((i) => i.naturalWidth), Boolean), width);
  }
});

test("the viewer zooms, pans, swipes, forwards and replies", longOnly, async () => {
  const view = (caption) => stored(caption).getByRole("button", { name: "View photo" }).click();
  const slide = (name, wanted) =>
    until(
      name,
      () => dialog().getByRole("img", { name }).boundingBox(),
      (box) => box && wanted(box),
    );
  async function drag(by) {
    await page.mouse.move(640 - by / 2, 400);
    await page.mouse.down();
    await page.mouse.move(640 + by / 2, 400, { steps: 12 });
    await page.mouse.up();
  }
  await view("Screen 1080");
  await slide("Screen 1080", ({ width, y }) => width === 1080 && y === 60);
  assert.deepEqual(await violations(page), []);
  await page.mouse.move(640, 400);
  await page.mouse.wheel(0, 500);
  await slide("Screen 1080", ({ width, y }) => width === 1080 && y < 0);
  await page.keyboard.press("ArrowLeft");
  await slide("Screen 1170", Boolean);
  await drag(1000);
  const whole = await slide("Screen 2400", ({ x, width }) => Math.abs(x + width / 2 - 640) < 1);
  await page.mouse.click(640, 400);
  const zoomed = await slide("Screen 2400", ({ width }) => width > 1.9 * whole.width);
  await drag(200);
  await slide("Screen 2400", ({ x }) => x > zoomed.x);
  await page.mouse.wheel(0, -200);
  await slide("Screen 2400", ({ width }) => width > zoomed.width);
  await button("Forward").click();
  await dialog().getByRole("checkbox", { name: "Album" }).click();
  await button("Send").click();
  await stored("Forwarded").getByText("Screen 2400").waitFor();
  await view("Forwarded");
  await button("Reply").click();
  await hasFocus(input());
  await page.getByRole("button", { name: "Cancel reply" }).click();
});

test("a preview that never comes holds up no message, and the order stays", async () => {
  await page.route("**/link-previews", () => {});
  await write(page, "http://trails.example/slow");
  await write(page, "After the link");
  await stored("After the link").waitFor();
  assert.deepEqual((await texts(page)).slice(-2), ["http://trails.example/slow", "After the link"]);
});

test("a link that is sent at once gets its preview, also without a scheme", async () => {
  // The wait for a preview must not end because the machine is slow.
  await page.evaluate(() => {
    const real = setTimeout;
    globalThis.setTimeout = (run, delay, ...rest) => real(run, delay === 700 ? 2 ** 30 : delay, ...rest);
  });
  for (const link of ["http://trails.example/lake", "www.trails.example/hut"]) {
    let release;
    const sent = new Promise((resolve) => (release = resolve));
    await page.route("**/link-previews", (route) => sent.then(() => route.fulfill({ json: { title: pageTitle } })));
    await write(page, link);
    release();
    await bubble(page, link).getByText(pageTitle).waitFor();
  }
});

test("on a phone, Back closes only the viewer, which also opens after an offline start", longOnly, async () => {
  const { page: on, context } = await logIn(browser, server, "ann", { viewport: { width: 360, height: 700 } });
  await open(on, "Album");
  const viewer = on.locator(".viewer");
  async function view() {
    await on.getByRole("button", { name: "View photo" }).last().click();
    await viewer.waitFor();
  }
  for (const leave of [() => on.goBack(), () => on.keyboard.press("Escape"), () => on.reload()]) {
    await view();
    assert.ok(await viewer.locator("small").evaluate((date) => date.scrollWidth <= date.clientWidth));
    await leave();
    await viewer.waitFor({ state: "detached" });
    await on.waitForFunction(() => history.state.opened && !history.state.viewer);
  }
  const cached = () => on.evaluate(async () => (await (await caches.open((await caches.keys())[0])).keys()).map(({ url }) => url).join());
  await until("the viewer is stored", cached, (urls) => urls.includes("/Viewer-"));
  await context.setOffline(true);
  await on.reload();
  await view();
  await context.close();
});

test("the dialog says that it is preparing a photo", longOnly, async () => {
  const file = await photo(page, 60, 40);
  await page.evaluate(() => void (Blob.prototype.arrayBuffer = () => new Promise(() => {})));
  await attach(file);
  await dialog().getByText("Preparing…").waitFor();
  await page.reload();
});

test("nothing was complained about", () => assert.deepEqual(errors, []));
