// Where Expo's releases, or Android and iOS, behave differently.
import { files } from "../../src/files.ts";
import { openFile } from "../../src/open-file.ts";
import { codeOf, equal, online, open, pair, png, until } from "./check.jsx";
import { callSync } from "./phone/loop.js";
import { phone, setAppState } from "./phone/state.js";

/** Returns the ID of a photo that Ann has sent and Bob has received. */
async function sentPhoto({ ann, bob, id }, options) {
  const media = await ann.upload(id, png, { type: "image/png", ...options });
  await ann.send(id, "", { media: [media] });
  await until(async () => (await bob.messages(id)).items.some((item) => item.media?.includes(media)));
  return media;
}

export const platformCases = {
  async "a download is whole, whether Expo's writes are synchronous or not"(setup) {
    const chat = await pair(setup);
    for (const expo of [57, 59]) {
      phone.expo = expo;
      const { path, size } = await chat.bob.download(chat.id, await sentPhoto(chat));
      equal([expo, size, [...(await files.read(path))]], [expo, png.length, [...png]]);
    }
  },

  async "a download that is written short fails, and the next attempt succeeds"(setup) {
    const chat = await pair(setup);
    const media = await sentPhoto(chat);
    phone.shortWrites = true;
    equal(await codeOf(chat.bob.download(chat.id, media)), "network");
    phone.shortWrites = false;
    equal((await chat.bob.download(chat.id, media)).size, png.length);
  },

  async "upload progress is in numbers, also where iOS reports bigints"(setup) {
    phone.os = "ios";
    const types = new Set();
    await sentPhoto(await pair(setup), { progress: (sent, size) => types.add(typeof sent).add(typeof size) });
    equal([...types], ["number"]);
  },

  async "a queued photo is outside backups, and outlives a cleared cache"(setup) {
    const { ann, bob, id } = await pair(setup);
    await ann.pause();
    const path = `${phone.home}/cache/lake #1.png`;
    await files.write(path, png);
    const { attachments } = await ann.sendFile(id, { path });
    equal((await ann.download(id, attachments[0].media)).path.includes("/no_backup/"), true);
    await ann.close();
    await files.remove(`${phone.home}/cache`);
    const restarted = await open(setup, "ann");
    const [{ media }] = await until(async () => (await bob.messages(id)).items.at(-1)?.attachments);
    for (let cleared = 0; cleared < 2; cleared++) {
      await files.remove(`${phone.home}/cache`);
      equal([...(await files.read((await bob.download(id, media)).path))], [...png]);
    }
    await Promise.all([restarted.erase(), bob.erase()]);
    equal(
      callSync("list", phone.home).filter((name) => name.endsWith(".png")),
      [],
    );
  },

  async "a file opens in the viewer that the platform has"(setup) {
    const chat = await pair(setup);
    const media = await sentPhoto(chat);
    for (const platform of [{ expo: 59 }, { expo: 57 }, { os: "ios" }]) {
      Object.assign(phone, platform);
      await openFile(chat.bob, chat.id, { media, name: "lake.png" });
    }
    equal(
      phone.opened.map(([how, url]) => `${how} ${url.slice(0, 4)}`),
      ["preview file", "browser http", "share file"],
    );
  },

  async "on Android, a pause during the handshake closes the socket once it opens"(setup) {
    const ann = await online(await open(setup, "ann"));
    await ann.pause();
    const socket = await new Promise((resolve) => {
      phone.onSocket = resolve;
      ann.resume();
    });
    setAppState("background");
    await until(() => socket.protocol !== undefined);
    equal([socket.readyState >= 2, ann.connection.status], [true, "offline"]);
  },
};
