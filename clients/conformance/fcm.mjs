// A local stand-in for Firebase Cloud Messaging, which records what the server sends.
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";

/** Returns the server's flags for the mock, and the array that collects the messages. */
export async function mockFcm(lab) {
  const messages = [];
  const server = createServer(async (request, response) => {
    const body = await text(request).catch(() => "");
    if (request.url !== "/token" && body !== "") messages.push(JSON.parse(body).message);
    response.setHeader("Content-Type", "application/json");
    response.end(JSON.stringify({ name: "sent", access_token: "access", token_type: "Bearer", expires_in: 3600 }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  lab.after(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${server.address().port}`;
  const credentials = join(lab.directory, "service-account.json");
  writeFileSync(
    credentials,
    JSON.stringify({
      type: "service_account",
      project_id: "conformance",
      private_key_id: "1",
      client_email: "push@example.com",
      token_uri: `${url}/token`,
      private_key: generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ type: "pkcs8", format: "pem" }),
    }),
  );
  return { flags: ["--fcm-credentials-file", credentials, "--fcm-url", url], messages };
}
