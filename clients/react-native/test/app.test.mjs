// Runs each case of hermes/cases.jsx in Hermes, against a real server, on a simulated phone.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { runInNewContext } from "node:vm";
import { build } from "esbuild";
import { binary, startServer } from "../../../web/test/server.mjs";
import { tokens } from "../generate.mjs";
import { startHermes } from "./hermes/vm.mjs";

const homes = realpathSync(mkdtempSync(join(tmpdir(), "parley rn #")));

// The server takes registrations only if it has credentials. These lead to a local stand-in for APNs and FCM.
const providers = createServer((_, response) => response.writeHead(400).end());
await once(providers.listen(0, "127.0.0.1"), "listening");
const mock = `http://127.0.0.1:${providers.address().port}`;
const keyOf = (...kind) => generateKeyPairSync(...kind).privateKey.export({ type: "pkcs8", format: "pem" });
const [apns, fcm] = [join(homes, "AuthKey_ABC123DEFG.p8"), join(homes, "fcm.json")];
writeFileSync(apns, keyOf("ec", { namedCurve: "P-256" }));
writeFileSync(
  fcm,
  JSON.stringify({
    type: "service_account",
    project_id: "test",
    client_email: "test@example.com",
    private_key: keyOf("rsa", { modulusLength: 2048 }),
    token_uri: `${mock}/token`,
  }),
);

const server = await startServer([
  "serve",
  "--dev",
  "--fcm-credentials-file",
  fcm,
  "--fcm-url",
  mock,
  "--apns-key-file",
  apns,
  "--apns-team-id",
  "DEF123GHIJ",
  "--apns-topic",
  "com.example.chat",
  "--apns-url",
  mock,
  "--apns-sandbox-url",
  mock,
]);
process.on("exit", () => server.process?.kill("SIGKILL")); // also if Hermes cannot start
const token = (user) => execFileSync(binary, ["token", user, "--data", server.data], { encoding: "utf8" }).trim();

let answer;
const vm = startHermes((line) => answer(JSON.parse(line)));

after(async () => {
  vm.stop();
  await server.stop();
  providers.close();
  rmSync(homes, { recursive: true, force: true });
});

async function inHermes(method, ...args) {
  const answered = new Promise((resolve) => (answer = resolve));
  vm.send(JSON.stringify({ id: 1, method, args }));
  const { result, error } = await Promise.race([answered, vm.exited.then(() => ({ error: { message: "Hermes ended" } }))]);
  assert.ok(!error, error?.message);
  return result;
}

const names = await inHermes("caseNames").catch((error) => {
  console.error(error);
  process.exit(1);
});

for (const [i, name] of names.entries()) {
  const users = { ann: `ann${i}`, bob: `bob${i}` };
  test(name, () =>
    inHermes("runCase", name, {
      url: `${server.url.replace("http", "ws")}/ws`,
      home: join(homes, String(i)),
      users,
      tokens: { ann: token(users.ann), bob: token(users.bob) },
    }),
  );
}

test("the colours are those of the web components", () => {
  const stored = JSON.parse(readFileSync(new URL("../src/ui/tokens.json", import.meta.url), "utf8"));
  assert.deepEqual(stored, tokens(), "run node clients/react-native/generate.mjs");
});

test("the components refuse another version of @parleychat/react", async () => {
  const { version, peerDependencies } = JSON.parse(readFileSync(new URL("../package.json", import.meta.url), "utf8"));
  assert.equal(peerDependencies["@parleychat/react"], version);
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(new URL("../src/components.ts", import.meta.url))],
    bundle: true,
    write: false,
    format: "cjs",
    tsconfigRaw: {},
    external: ["@parleychat/*", "*.tsx", "*/theme.ts"],
  });
  const load = (version) => runInNewContext(outputFiles[0].text, { module: {}, require: () => ({ name: "@parleychat/react", version }) });
  load(version);
  assert.throws(() => load("99.0.1"), /need @parleychat\/react .*, but the app has 99\.0\.1/);
});
