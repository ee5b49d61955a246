// Records the SDKs' stores for record-data.mjs: gus has the Go SDK, through `parley chat`, nia the
// JavaScript SDK in Node.js, and ben the same in a browser.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { devices, say, sees, until } from "./js-devices.mjs";

/** Returns what the devices must find later, and a function to call once the server has stopped. */
export async function recordDevices({ checkout, binary, cwd, url, token }) {
  writeFileSync(join(cwd, "token"), token);
  async function gus(wait, ...lines) {
    const args = ["chat", "--as", "gus", "--token-file", "token", "--store", "devices/gus", "--wait", wait];
    const chat = spawn(binary, [...args, "--url", `${url.replace("http", "ws")}/ws`], { cwd, stdio: ["pipe", "inherit", "inherit"] });
    chat.stdin.end(`${lines.join("\n")}\n`);
    await once(chat, "exit");
  }
  const { node, browser } = await devices(checkout, cwd, url);
  const [nia, ben, oli] = await Promise.all([node("nia"), browser("ben"), node("oli")]);
  await ben.open(true);
  await sleep(5000); // they publish their keys; if that takes longer, `sees` fails below

  const read = ["gus before the upgrade", "nia before the upgrade: Grüße 🌍", "ben before the upgrade", "gus again"];
  await gus("30s", "/group plain nia ben", "hello", "/group secret nia ben oli", "/encrypt", read[0], "/to nia", "/encrypt", "in private");
  const idOf = (title) => nia.run((c) => c.conversations().find((v) => v.title === title || v.peer?.user === title)?.id);
  await until("the conversations", async () => (await idOf("plain")) && (await idOf("secret")) && idOf("gus"));
  const [plain, secret, direct] = await Promise.all(["plain", "secret", "gus"].map(idOf));
  await sees(nia, direct, ["in private"]);
  await say(nia, secret, read[1]);
  await say(ben, secret, read[2]);
  await gus("30s", "/to secret", "/history", read[3]);
  await Promise.all([nia, ben].map((device) => sees(device, secret, read)));

  const browserDevice = await ben.run((c) => c.device);
  await ben.open(false);
  await ben.run(async (c, id) => void (await c.send(id, "draft of ben")), plain);
  await Promise.all([nia.close(), ben.close()]);
  const unread = ["sent while the others were offline"];
  await say(oli, secret, unread[0]);
  await oli.close();
  return {
    devices: { users: ["gus", "nia", "ben"], plain, secret, direct, read, unread, browserDevice },
    queueDraft: () => gus("1s", "/to plain", "draft of gus"),
  };
}
