// Keeps the screens of a call in web/screenshots. Run: web/test/calls/run.sh screenshots.mjs
import { join } from "node:path";
import { makeGroup, open, write } from "../browser.mjs";
import { over, press, ringing, startStage, together } from "./stage.mjs";

const shot = (page, name) => page.screenshot({ path: join(import.meta.dirname, "../../screenshots", `${name}.png`) });

/** Runs in a page, and gives it a camera that shows a drawn person. */
function paintCamera([wall, shirt, skin, hair, hairLength]) {
  globalThis.probe.camera = () => {
    const canvas = Object.assign(document.createElement("canvas"), { width: 476, height: 248 }); // too small for simulcast
    const pen = canvas.getContext("2d");
    pen.setTransform(0.744, 0, 0, 0.744, 0, -14);
    const oval = (color, x, y, width, height, from = 0, to = 2) => {
      pen.fillStyle = color;
      pen.beginPath();
      pen.ellipse(x, y, width, height, 0, from * Math.PI, to * Math.PI);
      pen.fill();
    };
    setInterval(() => {
      oval(wall, 320, 180, 640, 360);
      oval(hair, 320, 62 + hairLength, 78, hairLength);
      oval(shirt, 320, 370, 150, 115);
      oval(skin, 320, 245, 28, 38);
      oval(skin, 320, 165, 64, 78);
      oval(hair, 320, 128, 64, 48, 1);
      for (const x of [296, 344]) oval("#2b2320", x, 162, 5, 7);
      oval("#ffffff", 320, 198, 22, 14, 0, 1);
    }, 250);
    const stream = canvas.captureStream();
    stream.getTracks()[0].contentHint = "detail";
    return stream;
  };
}

const stage = await startStage();
try {
  const phone = { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true, colorScheme: "dark" };
  const pages = await Promise.all([stage.logIn("ann"), stage.logIn("bob", phone), stage.logIn("cleo")]);
  const [ann, bob, cleo] = pages;
  await ann.evaluate(paintCamera, ["#cfe3dc", "#c2554a", "#f0c8a8", "#7a4a2b", 115]);
  await bob.evaluate(paintCamera, ["#e8dcc5", "#2f5d8a", "#a9714b", "#231c19", 66]);
  await cleo.evaluate(paintCamera, ["#ccd6ea", "#d9a036", "#dba982", "#2c2230", 95]);
  await makeGroup(ann, "Weekend trip", "bob", "cleo");
  await write(ann, "Shall we talk it through?");
  for (const page of [bob, cleo]) await open(page, "Weekend trip");
  await press(ann, "Voice call");
  await ringing(bob).waitFor();
  await press(ann, "Hang up");
  await over(...pages);

  await press(ann, "Video call");
  await ringing(bob).waitFor();
  await shot(bob, "call-ringing-phone-dark");
  await press(bob, "Answer");
  await press(cleo, "Decline");
  await together(ann, bob);
  await shot(bob, "call-pair-phone-dark");
  await shot(cleo, "call-banner-desktop-light");
  await press(cleo, "Join with video");
  await together(...pages);
  await press(cleo, "Turn microphone off");
  await ann.getByRole("img", { name: "Microphone off" }).waitFor();
  await ann.waitForFunction(() => [...document.querySelectorAll("video")].every((video) => video.videoWidth > 0));
  await ann.locator(".call-tile.speaking").first().waitFor();
  await shot(ann, "call-desktop-light");
  await shot(bob, "call-phone-dark");
  await press(bob, "Show chats");
  await bob.locator(".call-bar").waitFor();
  await shot(bob, "call-bar-phone-dark");
} finally {
  await stage.stop();
}
