// An identity provider for record-data.mjs, so that the audit log has the records of a moderator.
import { generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";

/** Returns the server's flags for a local provider, and a moderator's ID token. */
export async function mockProvider() {
  const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const header = { alg: "RS256", kid: "test" };
  const mock = createServer();
  await once(mock.listen(0, "127.0.0.1").unref(), "listening");
  const issuer = `http://127.0.0.1:${mock.address().port}`;
  const keys = { keys: [{ ...publicKey.export({ format: "jwk" }), ...header }] };
  const discovery = { issuer, jwks_uri: `${issuer}/keys`, authorization_endpoint: issuer, token_endpoint: issuer };
  mock.on("request", ({ url }, response) => {
    response.setHeader("Content-Type", "application/json").end(JSON.stringify(url === "/keys" ? keys : discovery));
  });

  const now = Math.floor(Date.now() / 1000);
  const claims = { iss: issuer, aud: "console", sub: "mod", name: "Moderator", groups: ["moderators"], iat: now, exp: now + 3600 };
  const signed = [header, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return {
    flags: ["--issuer", issuer, "--moderator-client-id", "console", "--moderators", "moderators"],
    token: `${signed}.${sign("sha256", Buffer.from(signed), privateKey).toString("base64url")}`,
  };
}
