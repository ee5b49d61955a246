// Runs examples/order-chat with the commands and steps in its README. The ports differ, users have UUIDs, and there is latency.
import assert from "node:assert/strict";
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { chromium, type Page } from "playwright-core";
import { withLatency, withUUIDs } from "../../../web/test/realistic.mjs";
import { launchOptions } from "./chromium.js";
import { build, freePort } from "./parley.js";
import { late } from "./wait.js";

const root = `${process.env.PARLEY_JS}../../`;

/** Returns a directory that looks like the repository after `make build js`. */
function checkout(): string {
  const dir = mkdtempSync(tmpdir() + "/parley-example-");
  cpSync(root + "examples/order-chat", dir + "/examples/order-chat", {
    recursive: true,
    filter: (path) => !/\/(data|keys\.json)$/.test(path),
  });
  for (const name of ["README.md", "backend.mjs", "page.js"]) {
    const path = `${dir}/examples/order-chat/${name}`;
    writeFileSync(path, withUUIDs(readFileSync(path, "utf8"), ["ann", "bob", "cem", "shop"]));
  }
  symlinkSync(root + "clients", dir + "/clients");
  mkdirSync(dir + "/bin");
  build(dir + "/bin");
  return dir;
}

/** Resolves when a process prints that it listens. */
function listening(child: ChildProcess): Promise<void> {
  return new Promise((resolve, reject) => {
    let output = "";
    for (const stream of [child.stdout!, child.stderr!]) {
      stream.on("data", (data: Buffer) => {
        output += data.toString();
        if (output.includes("listening on http")) resolve();
      });
    }
    child.once("close", (code) => reject(new Error(`exit status ${code}: ${output}`)));
  });
}

async function send(page: Page, text: string): Promise<void> {
  await page.getByLabel("Message").fill(text);
  await page.getByRole("button", { name: "Send" }).click();
}

await test("the order chat example", async (t) => {
  const dir = checkout();
  const children: ChildProcess[] = [];
  t.after(async () => {
    for (const child of children.filter((c) => c.exitCode === null)) {
      process.kill(-child.pid!, "SIGKILL"); // the shell's process group
      await once(child, "close");
    }
    rmSync(dir, { recursive: true, force: true });
  });
  const ports: Record<string, number> = { 8080: await freePort(), 3000: await freePort() };
  const network = await withLatency(ports[8080]!);
  t.after(network.close);
  const readme = readFileSync(dir + "/examples/order-chat/README.md", "utf8")
    .replace(/(?<=PARLEY_URL=)\S+/, network.url)
    .replace(/\b(8080|3000)\b/g, (port) => String(ports[port]));
  for (const [, commands] of readme.matchAll(/```sh\n([^]*?)```/g)) {
    children.push(spawn("sh", ["-euc", commands!], { cwd: dir, detached: true }));
    await listening(children.at(-1)!);
  }
  const urls = [...readme.matchAll(/Open <(.*?)>/g)].map((m) => m[1]!);
  assert.deepEqual([children.length, urls.length], [2, 3]);

  const browser = await chromium.launch(launchOptions());
  t.after(() => browser.close());
  const context = await browser.newContext();
  context.setDefaultTimeout(late);
  const open = async (url: string) => {
    const page = await context.newPage();
    await page.goto(url);
    return page;
  };
  const shows = (page: Page, text: string) => page.getByText(text, { exact: true }).waitFor();

  const ann = await open(urls[0]!);
  await shows(ann, "Order 1001: Blue teapot"); // from the metadata
  await shows(ann, "In this chat: Ann, Corner Shop"); // from the cross-origin REST call
  await send(ann, "<img src=x> Where is it?");

  const shop = await open(urls[1]!); // creates the conversation again, and gets the same one
  await shows(shop, "Ann: <img src=x> Where is it?");
  await send(shop, "It ships today");
  await shows(ann, "Corner Shop: It ships today");

  const cem = await open(urls[2]!);
  await shows(cem, "You have no such order.");
  await shop.getByRole("button", { name: "Assign courier" }).click();
  await shows(ann, "In this chat: Ann, Cem, Corner Shop");
  await cem.reload();
  await send(cem, "At the door");
  await shows(ann, "Cem: At the door");
  assert.equal(await ann.locator("img").count(), 0);
  assert.equal(await ann.getByRole("alert").textContent(), "");

  const status = await ann.evaluate(async (parley) => {
    const { token } = (await (await fetch(`/token${location.search}`, { method: "POST" })).json()) as { token: string };
    const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
    return (await fetch(`${parley}/v1/conversations`, { method: "POST", headers, body: '{"kind": "group", "title": "Mine"}' })).status;
  }, `http://127.0.0.1:${ports[8080]}`);
  assert.equal(status, 403, "only the backend creates conversations");
});
