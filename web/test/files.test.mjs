// Pictures and documents: chosen, shown, seen by the other, and not by strangers.
import assert from "node:assert/strict";
import { begin, bubble, launch, logIn, mark, open, photo, row, write } from "./browser.mjs";
import { accessible } from "./keys.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, ann, bob;

before(async () => {
  server = await startServer();
  browser = await launch();
  [bob, ann] = [await logIn(browser, server, "bob"), await logIn(browser, server, "ann")];
  await begin(ann.page, "bob");
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

/** loaded says how wide the picture in a message really is. */
const loaded = (picture) => picture.locator("img:not(.blurred)").evaluate((i) => (i.complete ? i.naturalWidth : 0)).catch(() => 0);

test("a photo is sent with a caption, made smaller, and seen by the other", async () => {
  await ann.page.locator("input[type=file]").setInputFiles(await photo(ann.page, 3000, 2000));
  const dialog = ann.page.getByRole("dialog", { name: "Send file" });
  await dialog.getByRole("img").waitFor();
  await dialog.getByLabel("Caption").fill("At the lake");
  await dialog.getByLabel("Caption").press("Enter");
  await mark(ann.page, "At the lake", "delivered");
  await row(bob.page, "ann").getByText("At the lake").waitFor();
  await open(bob.page, "ann");
  const picture = bubble(bob.page, "At the lake").getByRole("button", { name: "View photo" });
  assert.equal(await until("it is there", () => loaded(picture), (w) => w > 0), 2048);
  await picture.click();
  const viewer = bob.page.getByRole("dialog", { name: "Photos and videos" });
  await viewer.getByText("At the lake").waitFor();
  const [download] = await Promise.all([bob.page.waitForEvent("download"), viewer.getByRole("link", { name: "Download" }).click()]);
  assert.equal(download.suggestedFilename(), "lake.jpg");
  await bob.page.keyboard.press("Escape");
  await viewer.waitFor({ state: "detached" });
});

test("an answer to a photo shows it small", async () => {
  await bubble(bob.page, "At the lake").click({ button: "right" });
  await bob.page.getByRole("menuitem", { name: "Reply", exact: true }).click();
  await bob.page.getByLabel("Message", { exact: true }).fill("how blue");
  await bob.page.keyboard.press("Enter");
  await bubble(ann.page, "how blue").locator(".quote img").waitFor();
});

/** drop has Ann send a document that she dropped on the page. */
async function drop(name, text) {
  await ann.page.locator(".chat").evaluate((chat, [name, text]) => {
    const held = new DataTransfer();
    held.items.add(new File([text], name, { type: "text/plain" }));
    for (const type of ["dragover", "drop"]) chat.dispatchEvent(new DragEvent(type, { dataTransfer: held, bubbles: true, cancelable: true }));
  }, [name, text]);
  await ann.page.getByRole("dialog", { name: "Send file" }).getByRole("button", { name: "Send" }).click();
}

test("a document is dropped, and comes as it was", async () => {
  const text = "what was agreed upon";
  await drop("notes.txt", text);
  const link = bubble(bob.page, "notes.txt").getByRole("link", { name: "Download notes.txt" });
  await link.waitFor();
  const answer = await fetch(new URL(await link.getAttribute("href"), server.url));
  assert.equal(await answer.text(), text);
  assert.match(answer.headers.get("content-disposition"), /^attachment; filename="notes.txt"/);
  const [download] = await Promise.all([bob.page.waitForEvent("download"), link.click()]);
  assert.equal(download.suggestedFilename(), "notes.txt");
});

test("no part of a file's name is shown backwards", async () => {
  await drop("invoice\u202Efdp.exe", "x");
  await bubble(bob.page, "invoice").getByRole("link", { name: "Download invoice fdp.exe", exact: true }).waitFor();
});

test("a long name keeps its end", async () => {
  await drop(`${"n".repeat(90)}.txt`, "x");
  await bubble(bob.page, "nnnn").getByRole("link", { name: `Download ${"n".repeat(76)}.txt`, exact: true }).waitFor();
});

/** send has Ann send a file that she chose. */
async function send(file, caption) {
  await ann.page.locator("input[type=file]").setInputFiles(file);
  const dialog = ann.page.getByRole("dialog", { name: "Send file" });
  await dialog.getByLabel("Caption").fill(caption);
  await dialog.getByRole("button", { name: "Send" }).click();
}

test("a photo comes as what it is, whatever its name says", async () => {
  await send({ ...(await photo(ann.page, 300, 200, "lake.png")), mimeType: "image/png" }, "by another name");
  const picture = bubble(bob.page, "by another name").getByRole("button", { name: "View photo" });
  assert.equal(await until("it is there", () => loaded(picture), (w) => w > 0), 300);
});

test("what is transparent is white where it is shown small", async () => {
  const empty = await ann.page.evaluate(() => Object.assign(document.createElement("canvas"), { width: 100, height: 100 }).toDataURL().split(",")[1]);
  await send({ name: "empty.png", mimeType: "image/png", buffer: Buffer.from(empty, "base64") }, "nothing is drawn");
  const shade = await bubble(bob.page, "nothing is drawn").locator("img.blurred").evaluate(async (i) => {
    await i.decode();
    const pen = document.createElement("canvas").getContext("2d");
    pen.drawImage(i, 0, 0);
    return pen.getImageData(0, 0, 1, 1).data[0];
  });
  assert.ok(shade > 250, `${shade}`);
});

test("copied cells are pasted as text, though a picture comes with them", async () => {
  const left = await ann.page.getByLabel("Message", { exact: true }).evaluate((field) => {
    const held = new DataTransfer();
    held.items.add(new File(["x"], "cells.png", { type: "image/png" }));
    held.setData("text/plain", "1\t2");
    held.setData("text/html", "<table><tr><td>1<td>2</table>");
    return field.dispatchEvent(new ClipboardEvent("paste", { clipboardData: held, bubbles: true, cancelable: true }));
  });
  assert.ok(left, "it is the browser's");
});

test("an interrupted upload is retried, and a refused one can be sent again", async () => {
  let respond = (r) => r.abort();
  await ann.context.route((url) => url.pathname.startsWith("/v1/media/"), (r) => respond(r));
  await ann.page.locator("input[type=file]").setInputFiles(await photo(ann.page, 300, 200));
  await ann.page.getByRole("dialog", { name: "Send file" }).getByRole("button", { name: "Send" }).click();
  await ann.page.getByText("Upload failed. Retrying…").waitFor();
  await write(ann.page, "not held up");
  respond = (r) => r.fulfill({ status: 413 });
  await ann.page.getByText("Not sent. That exceeds the size limit.").waitFor();
  await bubble(bob.page, "not held up").waitFor();
  await ann.context.unrouteAll();
  const before = await bob.page.locator(".picture").count();
  await ann.page.getByRole("button", { name: "Resend" }).click();
  await until("it comes", () => bob.page.locator(".picture").count(), (n) => n === before + 1);
});

test("a text behind a file says why it waits, and can be sent first", async () => {
  let release;
  const released = new Promise((done) => { release = done; });
  await ann.context.route((url) => url.pathname.startsWith("/v1/media/"), (r) => released.then(() => r.continue()).catch(() => {}));
  await send({ name: "timetable.txt", mimeType: "text/plain", buffer: Buffer.from("8:15") }, "the timetable");
  await ann.page.getByRole("button", { name: "Cancel upload" }).waitFor();
  await write(ann.page, "I will be late");
  await ann.page.getByText("Waiting for the file above.").waitFor();
  await accessible(ann.page);
  await ann.page.getByRole("button", { name: "Send first" }).click();
  await bubble(bob.page, "I will be late").waitFor();
  release();
  await bubble(bob.page, "the timetable").waitFor();
  await ann.context.unrouteAll();
  assert.match((await bob.page.locator(".bubble").allTextContents()).slice(-2).join(), /I will be late.*the timetable/s);
});

test("nothing was complained about", () => {
  assert.deepEqual([...ann.errors, ...bob.errors], []);
});
