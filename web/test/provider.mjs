// A real OpenID provider on loopback, with login pages that ask for no password.
import { generateKeyPairSync } from "node:crypto";
import { createServer } from "node:http";
import Provider from "oidc-provider";
import { freePort } from "./server.mjs";

const people = { ann: "Ann Lee", bob: "Bob <b>Stone</b>", cem: "Cem Kaya", dora: "Dora Mertens" };
const page = (body) => `<!doctype html><title>Provider</title>${body}`;
const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });

/**
 * startProvider registers the public client "parley" for a messenger's URL. Refresh tokens rotate,
 * and using one twice revokes the login. Tests change the result's fields to change its behaviour.
 */
export async function startProvider(messenger, { namesInIdToken = true } = {}) {
  const port = await freePort();
  const self = { url: `http://127.0.0.1:${port}`, lifetime: 3600, down: false, gone: new Set(), renewals: [], refusals: [], revoked: 0 };
  const provider = new Provider(self.url, {
    clients: [
      {
        client_id: "parley",
        token_endpoint_auth_method: "none",
        grant_types: ["authorization_code", "refresh_token"],
        redirect_uris: [`${messenger}/`],
        post_logout_redirect_uris: [`${messenger}/`],
      },
    ],
    jwks: { keys: [key] },
    cookies: { keys: ["test"] },
    claims: { openid: ["sub", "oid"], profile: ["name", "picture"] },
    conformIdTokenClaims: !namesInIdToken,
    clientBasedCORS: (_, origin) => origin === messenger,
    findAccount: (_, sub) =>
      self.gone.has(sub) ? undefined : { accountId: sub, claims: () => ({ sub, oid: `oid-${sub}`, name: people[sub] }) },
    ttl: { IdToken: () => self.lifetime, AccessToken: 3600, RefreshToken: 3600, Interaction: 3600, Session: 3600, Grant: 3600 },
    renderError: (ctx, { error }) => {
      ctx.body = page(error);
    },
    features: {
      devInteractions: { enabled: false }, // those pages load a font from the internet
      revocation: { enabled: true },
      rpInitiatedLogout: {
        logoutSource: (ctx, form) => {
          ctx.body = page(`${form}<button form="op.logoutForm" name="logout" value="yes">Sign out</button>`);
        },
      },
    },
  });
  provider.on("grant.success", ({ oidc }) => {
    if (oidc.params.grant_type === "refresh_token") self.renewals.push(oidc.account.accountId);
  });
  provider.on("grant.error", (_, e) => self.refusals.push(e.error_detail ?? e.message));
  provider.on("refresh_token.destroyed", () => {
    self.revoked++;
  });

  async function interact(q, a) {
    const choice = new URL(q.url, self.url).searchParams.get("as");
    if (!choice)
      return a
        .setHeader("Content-Type", "text/html")
        .end(page([...Object.keys(people), "deny"].map((name) => `<a href="?as=${name}">${name}</a> `).join("")));
    if (choice === "deny") return provider.interactionFinished(q, a, { error: "access_denied" });
    const grant = new provider.Grant({ accountId: choice, clientId: "parley" });
    grant.addOIDCScope((await provider.interactionDetails(q, a)).params.scope);
    return provider.interactionFinished(q, a, { login: { accountId: choice }, consent: { grantId: await grant.save() } });
  }

  const callback = provider.callback();
  const server = createServer((q, a) => {
    if (self.down) q.socket.destroy();
    else if (q.url.startsWith("/interaction/")) interact(q, a).catch((e) => a.writeHead(500).end(String(e)));
    else callback(q, a);
  });
  await new Promise((done) => {
    server.listen(port, "127.0.0.1", done);
  });
  self.stop = () => {
    server.closeAllConnections();
    server.close();
  };
  return self;
}
