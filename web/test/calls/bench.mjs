// Measures from the click to the other side's ringing, and from the answer to the first frame. Run: web/test/calls/run.sh bench.mjs
import { begin } from "../browser.mjs";
import { over, press, startStage } from "./stage.mjs";

const rounds = Number(process.env.ROUNDS ?? 11);

/** Runs in a page, and notes the times by the machine's clock. */
function watch() {
  const { probe } = globalThis;
  addEventListener("click", () => (probe.clicked = Date.now()), true);
  const seen = new WeakSet();
  new MutationObserver(() => {
    for (const element of document.querySelectorAll(".call-ringing, .call-tile:not(.self) video")) {
      if (seen.has(element)) continue;
      seen.add(element);
      if (element.matches("video")) element.requestVideoFrameCallback(() => (probe.frame = Date.now()));
      else probe.rang = Date.now();
    }
  }).observe(document.body, { childList: true, subtree: true });
}

/** Waits for a noted time that is not before `from`. */
async function timeOf(page, name, from = 0) {
  const look = ([name, from]) => globalThis.probe[name] >= from && globalThis.probe[name];
  return (await page.waitForFunction(look, [name, from], { polling: 100 })).jsonValue();
}

const stage = await startStage();
try {
  const [ann, bob] = [await stage.logIn("ann"), await stage.logIn("bob")];
  await begin(ann, "bob");
  for (const page of [ann, bob]) await page.evaluate(watch);
  const times = { "click to ringing": [], "answer to the callee's first frame": [], "answer to the caller's first frame": [] };
  for (let i = 0; i < rounds; i++) {
    await press(ann, "Video call");
    const clicked = await timeOf(ann, "clicked");
    const rang = await timeOf(bob, "rang", clicked);
    await bob.waitForTimeout(2_000); // as a person would
    await press(bob, "Answer");
    const answered = await timeOf(bob, "clicked");
    const results = [rang - clicked, (await timeOf(bob, "frame", answered)) - answered, (await timeOf(ann, "frame", answered)) - answered];
    Object.values(times).forEach((list, n) => list.push(results[n]));
    await press(ann, "Hang up");
    await over(ann, bob);
  }
  for (const [name, list] of Object.entries(times)) {
    const sorted = list.toSorted((a, b) => a - b);
    console.log(`${name}: median ${sorted[rounds >> 1]} ms, first ${list[0]} ms, slowest ${sorted.at(-1)} ms, of ${rounds} calls`);
  }
} finally {
  await stage.stop();
}
