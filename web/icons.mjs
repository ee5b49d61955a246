// Renders public/icons from src/icon.svg. Run it after changing the logo: node icons.mjs
// It needs pngquant, because every visitor's service worker stores the small icons.
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { launch } from "./test/browser.mjs";

const logo = readFileSync(new URL("src/icon.svg", import.meta.url), "utf8");
const [background] = /<rect[^>]*>/.exec(logo);
const [, color] = /fill="([^"]+)"/.exec(background);

const icons = {
  192: [192, logo],
  512: [512, logo],
  // Launchers crop this one, and keep only a circle of 80 % of its width for certain.
  maskable: [
    512,
    logo.replace("0 0 64 64", "-8 -7 80 80").replace(background, `<rect x="-8" y="-7" width="80" height="80" fill="${color}"/>`),
  ],
  // Android's status bar shows only the alpha channel.
  badge: [
    96,
    logo
      .replace("0 0 64 64", "8 11 48 48")
      .replace(background, '<mask id="m">')
      .replace(`stroke="${color}"`, 'stroke="#000"')
      .replace("</svg>", '</mask><rect width="64" height="64" fill="#fff" mask="url(#m)"/></svg>'),
  ],
};

const browser = await launch();
try {
  const page = await browser.newPage();
  for (const [name, [size, svg]] of Object.entries(icons)) {
    await page.setViewportSize({ width: size, height: size });
    await page.setContent(`<style>body { margin: 0 } svg { display: block }</style>${svg}`);
    const input = await page.screenshot({ omitBackground: true });
    writeFileSync(
      new URL(`public/icons/${name}.png`, import.meta.url),
      execFileSync("pngquant", ["--nofs", "--strip", "64", "-"], { input }),
    );
  }
} finally {
  await browser.close();
}
