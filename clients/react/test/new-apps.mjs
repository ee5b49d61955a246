// Follows the manual outside the checkout, with the tarballs in dist/: a new Vite app and a new Next.js app must
// build, and two users must be able to chat in each. It downloads both frameworks. Run: make react-apps
import { execFileSync, spawn } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import assert from "node:assert/strict";
import { begin, launch, mark, open, write } from "../../../web/test/browser.mjs";
import { binary, startServer } from "../../../web/test/server.mjs";
import * as liveStream from "./live-stream.mjs";
import { at, visit } from "./site.mjs";
import { until } from "../../../web/test/wait.mjs";
import { useTeamChatOnPhone } from "./team-chat.mjs";

const example = at("../../../examples/react-app");
const tarballs = readdirSync(at("../../../dist"))
  .filter((name) => /^parleychat-(client|react|server)-\d.*\.tgz$/.test(name))
  .map((name) => at(`../../../dist/${name}`));
const port = await new Promise((found) => {
  const probe = createServer().listen(0, "127.0.0.1", () => {
    const { port } = probe.address();
    probe.close(() => found(String(port)));
  });
});
const origin = `http://127.0.0.1:${port}`;
const parley = await startServer(["serve", "--dev", "--origin", origin]);
const key = execFileSync(binary, ["key", "create", "app", "--scope", "tokens,conversations", "--data", parley.data], {
  encoding: "utf8",
  stdio: "pipe",
}).trim();
const env = { ...process.env, NEXT_TELEMETRY_DISABLED: "1", PARLEY_URL: parley.url, PARLEY_KEY: key };
const outside = mkdtempSync(join(tmpdir(), "parley-new-apps-"));
const browser = await launch();

const npm = (cwd, ...args) => execFileSync("npm", args, { cwd, env, stdio: ["ignore", "inherit", "inherit"] });
const install = (cwd, ...packages) => npm(cwd, "install", "--no-audit", "--no-fund", "--loglevel=error", ...tarballs, ...packages);

async function greet(ann, bob, name) {
  await begin(ann, `bob-${name}`);
  await write(ann, "Hello, Bob");
  await open(bob, `ann-${name}`);
  await mark(ann, "Hello, Bob", "read");
}

/** chat starts the app's server and has two new users exchange a message. */
async function chat(cwd, name, command, talk = greet, ready = "No conversations yet") {
  const server = spawn(process.execPath, command, { cwd, env, stdio: ["ignore", "ignore", "inherit"] });
  const exited = new Promise((resolve) => server.once("exit", resolve));
  try {
    await until(
      "the app's server",
      () =>
        fetch(origin).then(
          (r) => r.ok,
          () => false,
        ),
      Boolean,
    );
    const [ann, bob] = [await visit(browser, `${origin}/?user=ann-${name}`), await visit(browser, `${origin}/?user=bob-${name}`)];
    for (const { page } of [ann, bob]) await page.getByText(ready).first().waitFor();
    await talk(ann.page, bob.page, name);
    assert.deepEqual([...ann.errors, ...bob.errors], []);
    await Promise.all([ann.close(), bob.close()]);
    console.log(`ok: ${name}`);
  } finally {
    server.kill();
    await exited;
  }
}

async function vite() {
  npm(outside, "create", "--yes", "vite@latest", "vite-app", "--", "--template", "react", "--no-interactive");
  const app = join(outside, "vite-app");
  for (const file of ["src/main.jsx", "guests.js", "token.js", "vite.config.js"]) cpSync(join(example, file), join(app, file));
  install(app);
  npm(app, "run", "build");
  const serve = (mode) => ["node_modules/vite/bin/vite.js", mode, "--host", "127.0.0.1", "--port", port, "--strictPort"];
  await chat(app, "vite-dev", serve("dev"));
  await chat(app, "vite-build", serve("preview"));

  writeFileSync(join(app, "room.mjs"), liveStream.backend);
  writeFileSync(join(app, "src/main.jsx"), liveStream.page);
  execFileSync(process.execPath, ["room.mjs"], { cwd: app, env, stdio: "inherit" });
  npm(app, "run", "build");
  await chat(app, "room", serve("preview"), liveStream.cheer, "Cup final");

  redesign(app);
  npm(app, "run", "build");
  await chat(app, "team", serve("preview"), async (ann, bob) => {
    await ann.getByRole("button", { name: "New conversation" }).first().click();
    await ann.getByLabel("Recipient").fill("bob-team");
    await ann.keyboard.press("Enter");
    await write(ann, "Hello, Bob");
    await useTeamChatOnPhone(bob, "ann-team");
  });
}

/** Gives the app the gallery's team-chat design. All its source must fit in 100 lines, and style only its own classes. */
function redesign(app) {
  const read = (name) => readFileSync(at(`../../../examples/${name}`), "utf8");
  const files = {
    "team-chat.jsx": read("gallery/src/team-chat.jsx"),
    "team-chat.css": read("gallery/src/team-chat.css"),
    "main.jsx": read("react-app/src/main.jsx")
      .replace(/import \{ Chat.*/, 'import { TeamChat } from "./team-chat.jsx";')
      .replace(/<ParleyProvider (.*)>[^]*<\/ParleyProvider>/, "<TeamChat $1 />"),
  };
  const lines = Object.values(files).join("").trimEnd().split("\n").length;
  assert.ok(lines <= 100, `the team chat has ${lines} lines`);
  for (const name of files["team-chat.css"].match(/\.[a-z][\w-]*/g)) assert.match(name, /^\.team\b/);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(app, "src", name), text);
}

// In TypeScript, so that the build also checks the package's declarations. The page is a server component.
const nextFiles = {
  "package.json": '{ "private": true, "scripts": { "build": "next build" } }',
  "app/layout.tsx": `import "@parleychat/react/styles.css";
    export default function Layout({ children }: { children: React.ReactNode }) {
      return <html lang="en"><body>{children}</body></html>;
    }`,
  "app/page.tsx": `import { Chat } from "@parleychat/react";
    import { Provider } from "./provider";
    export default function Page() {
      return <Provider><Chat /></Provider>;
    }`,
  "app/provider.tsx": `"use client";
    import { ParleyProvider, type Components } from "@parleychat/react";
    const components: Components = { Message: ({ message, children }) => <div data-from={message.from}>{children}</div> };
    const token = async () => (await (await fetch("/chat-token" + location.search, { method: "POST" })).json()).token;
    export function Provider({ children }: { children: React.ReactNode }) {
      return <ParleyProvider url="${parley.url.replace("http", "ws")}/ws" token={token} components={components}>{children}</ParleyProvider>;
    }`,
  "app/chat-token/route.ts": `export function POST(request: Request) {
      return fetch(process.env.PARLEY_URL + "/v1/admin/tokens", {
        method: "POST",
        headers: { Authorization: "Bearer " + process.env.PARLEY_KEY, "Content-Type": "application/json" },
        body: JSON.stringify({ user: new URL(request.url).searchParams.get("user") }),
      }).then(async (issued) => Response.json(await issued.json()));
    }`,
};

async function next() {
  const app = join(outside, "next-app");
  for (const [name, text] of Object.entries(nextFiles)) {
    mkdirSync(dirname(join(app, name)), { recursive: true });
    writeFileSync(join(app, name), text);
  }
  install(app, "next", "react", "react-dom", "typescript@5", "@types/react", "@types/node@20");
  npm(app, "run", "build");
  await chat(app, "next", ["node_modules/next/dist/bin/next", "start", "--hostname", "127.0.0.1", "--port", port]);
}

try {
  await vite();
  await next();
} finally {
  await browser.close();
  await parley.stop();
  rmSync(outside, { recursive: true, force: true });
}
