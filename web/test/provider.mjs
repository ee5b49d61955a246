// A real OpenID provider on loopback, with login pages that ask for no password.
import { generateKeyPairSync } from "node:crypto";
import { createServer } from "node:http";
import Provider from "oidc-provider";
import { quirks } from "./provider-quirks.mjs";
import { freePort } from "./server.mjs";

const people = { ann: "Ann Lee", bob: "Bob <b>Stone</b>", cem: "Cem Kaya", dora: "Dora Mertens" };
const page = (body) => `<!doctype html><title>Provider</title>${body}`;
const errorPage = (error) => page(`<p id="error">${error}</p>`);
const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });

/**
 * startProvider registers the client "parley" for a messenger's URL and its console. `kind` names its quirks. Refresh tokens rotate,
 * and using one twice revokes the login. Tests change the result's fields to change its behaviour.
 */
export async function startProvider(messenger, { namesInIdToken = true, kind = "standard" } = {}) {
  const port = await freePort();
  const self = {
    url: `http://127.0.0.1:${port}`,
    lifetime: 3600,
    down: false,
    gone: new Set(),
    renewals: [],
    refusals: [],
    revoked: 0,
    logins: [],
    consents: true,
    people: Object.fromEntries(Object.entries(people).map(([sub, name]) => [sub, { sub, oid: `oid-${sub}`, name }])),
  };
  const quirk = quirks[kind];
  const routes = { authorization: "/auth", end_session: "/session/end", ...quirk.routes };
  const pages = [`${messenger}/`, `${messenger}/console/`];
  const loginOf = (code) => self.logins.find(({ nonce }) => nonce === code.nonce);
  const provider = new Provider(self.url, {
    clients: [
      {
        client_id: "parley",
        token_endpoint_auth_method: quirk.secret ? "client_secret_post" : "none",
        client_secret: quirk.secret,
        grant_types: ["authorization_code", "refresh_token"],
        redirect_uris: pages,
        post_logout_redirect_uris: pages,
      },
    ],
    jwks: { keys: [key] },
    cookies: { keys: ["test"] },
    routes,
    scopes: ["openid", ...(quirk.scopes ?? ["offline_access"])],
    claims: {
      openid: ["sub", "oid", "groups"],
      profile: ["name", "picture", "given_name", "family_name", "nickname", "preferred_username"],
    },
    conformIdTokenClaims: !namesInIdToken,
    clientBasedCORS: (_, origin) => origin === messenger,
    findAccount: (_, sub) =>
      self.gone.has(sub)
        ? undefined
        : { accountId: sub, claims: (use) => ({ ...self.people[sub], ...quirk.claims?.(self.people[sub], use) }) },
    issueRefreshToken: (_, __, code) =>
      quirk.refreshes?.(loginOf(code), loginOf(code) === self.logins[0]) ?? code.scopes.has("offline_access"),
    ttl: { IdToken: () => self.lifetime, AccessToken: 3600, RefreshToken: 3600, Interaction: 3600, Session: 3600, Grant: 3600 },
    renderError: (ctx, { error }) => {
      ctx.body = errorPage(error);
    },
    features: {
      devInteractions: { enabled: false }, // those pages load a font from the internet
      revocation: { enabled: !quirk.noRevocation },
      rpInitiatedLogout: {
        enabled: !quirk.noLogout,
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

  provider.use(async (ctx, next) => {
    const endpoint = Object.keys(routes).find((name) => routes[name] === ctx.path);
    if (endpoint === "authorization") self.logins.push({ ...ctx.query });
    const refusal = endpoint && quirk.refuses?.(endpoint, ctx.query);
    if (refusal) {
      ctx.body = errorPage(refusal);
      return;
    }
    if (ctx.query.prompt === "select_account") ctx.query = { ...ctx.query, prompt: "login" }; // the same page here
    await next();
    const code = ctx.oidc?.route === "token" && ctx.oidc.entities.AuthorizationCode;
    if (code && quirk.dropsCors?.(loginOf(code))) {
      Object.assign(ctx, { status: 400, body: { error: "not_allowed" } });
      ctx.remove("Access-Control-Allow-Origin");
    }
  });

  async function interact(q, a) {
    const { prompt, session, params } = await provider.interactionDetails(q, a);
    let choice = new URL(q.url, self.url).searchParams.get("as");
    if (prompt.name === "consent") choice = self.consents ? session.accountId : "deny";
    if (!choice)
      return a
        .setHeader("Content-Type", "text/html")
        .end(page([...Object.keys(people), "deny"].map((name) => `<a href="?as=${name}">${name}</a> `).join("")));
    if (choice === "deny") return provider.interactionFinished(q, a, { error: "access_denied" });
    const grant = new provider.Grant({ accountId: choice, clientId: "parley" });
    grant.addOIDCScope(params.scope);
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

/** Returns the session that the page has stored, after changing some of its fields. */
export const session = (page, change = {}) =>
  page.evaluate(
    (change) =>
      new Promise((done) => {
        indexedDB.open("parley-oidc").onsuccess = ({ target: { result: db } }) => {
          const transaction = db.transaction("sessions", "readwrite");
          let found;
          transaction.objectStore("sessions").openCursor().onsuccess = ({ target: { result: at } }) =>
            at?.update((found = { ...at.value, ...change }));
          transaction.oncomplete = () => {
            db.close();
            done(found);
          };
        };
      }),
    change,
  );

/** Makes the page take its ID token for expired, without the wait. */
export const expire = (page) => session(page, { renewAt: 0, expiresAt: 0 });
