// The page and its socket through TLS that ends in the server.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { begin, bubble, launch, logIn, mark, open, write } from "./browser.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";

let folder, server, browser;

before(async () => {
  process.env.NODE_TLS_REJECT_UNAUTHORIZED = "0"; // whoever asks for the server's health here
  folder = mkdtempSync(join(tmpdir(), "parley-web-tls-"));
  const [cert, key] = [join(folder, "cert.pem"), join(folder, "key.pem")];
  execFileSync("openssl", ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
    "-subj", "/CN=127.0.0.1", "-addext", "subjectAltName=IP:127.0.0.1", "-out", cert, "-keyout", key], { stdio: "pipe" });
  server = await startServer(["serve", "--dev", "--tls-cert", cert, "--tls-key", key], "https");
  delete process.env.NODE_TLS_REJECT_UNAUTHORIZED; // other test files share the process
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await server?.stop();
  rmSync(folder, { recursive: true, force: true });
});

test("two people talk over wss", async () => {
  const [bob, ann] = [await logIn(browser, server, "bob", { ignoreHTTPSErrors: true }), await logIn(browser, server, "ann", { ignoreHTTPSErrors: true })];
  await begin(ann.page, "bob");
  await write(ann.page, "hello bob");
  await open(bob.page, "ann");
  await bubble(bob.page, "hello bob").waitFor();
  await mark(ann.page, "hello bob", "read");
});
