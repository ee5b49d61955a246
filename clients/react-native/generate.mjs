// Writes src/ui/tokens.json and icons.json from the web components' colours and icons. Drawing the icons needs Chromium.
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const at = (path) => fileURLToPath(new URL(path, import.meta.url));
const read = (path) => readFileSync(at(path), "utf8");

const iconNames =
  "alert back chat check clip close down file link list lock muted pencil pin place play poll reply send thread trash".split(" ");
const tickNames = ["queued", "failed", "sent", "delivered", "read"];

/** Returns the content of tokens.json: the colours that the interface `Colors` names, and those of people. */
export function tokens() {
  const css = read("../react/src/styles/tokens.css");
  const names = read("src/ui/theme.ts").match(/(?<=^ {2})\w+(?=: string;)/gm);
  // The light theme's values come first, then the dark theme's.
  const values = (name) => css.match(new RegExp(`(?<=--${name.replace(/[A-Z]/g, "-$&").toLowerCase()}: )(#|rgb)[^;]+`, "g"));
  const native = (color) => color.replace(/rgb\((\d+) (\d+) (\d+) \/ (\d+)%\)/, (_, r, g, b, a) => `rgba(${r}, ${g}, ${b}, ${a / 100})`);
  const theme = (index) => ({
    colors: Object.fromEntries(names.map((name) => [name, native(values(name)[index])])),
    avatars: values("hue"),
    names: values("hueInk").slice(8 * index, 8 * index + 8),
  });
  return { light: theme(0), dark: theme(1) };
}

/** Runs in the browser. */
function draw({ path, side, top, lineWidth }) {
  const canvas = Object.assign(document.createElement("canvas"), { width: 3 * side, height: 3 * side });
  const pen = Object.assign(canvas.getContext("2d"), { lineWidth, lineCap: "round", lineJoin: "round" });
  pen.scale(3, 3);
  pen.translate(0, top);
  pen.stroke(new Path2D(path));
  return canvas.toDataURL();
}

async function icons() {
  const [iconSource, tickSource] = [read("../react/src/ui/Icon.tsx"), read("../react/src/ui/Ticks.tsx")];
  const { launch } = await import("../../web/test/browser.mjs");
  const browser = await launch();
  try {
    const page = await browser.newPage();
    const drawn = {};
    for (const name of iconNames) {
      const [, path] = iconSource.match(`\\b${name}: "(.*)"`);
      drawn[name] = await page.evaluate(draw, { path, side: 24, top: 0, lineWidth: 1.8 });
    }
    for (const name of tickNames) {
      const [, path] = tickSource.match(`"${name}".*<path d="(.*)"`);
      drawn[name] = await page.evaluate(draw, { path, side: 18, top: 3, lineWidth: 1.6 });
    }
    return drawn;
  } finally {
    await browser.close();
  }
}

if (process.argv[1] === at("generate.mjs")) {
  for (const [name, value] of Object.entries({ tokens: tokens(), icons: await icons() }))
    writeFileSync(at(`src/ui/${name}.json`), `${JSON.stringify(value, null, 2)}\n`);
}
