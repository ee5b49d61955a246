// Local stand-ins for APNs and FCM, which record what an app would be given.
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import type { AddressInfo, Server } from "node:net";
import { tmpdir } from "node:os";
import { text } from "node:stream/consumers";

export interface PushServices {
  /** The FCM data maps and APNs userInfo objects sent to an address. */
  received(address: string): unknown[];
  close(): void;
}

/** Starts the services, and sets the environment so that servers started later use them. */
export async function startPushServices(): Promise<PushServices> {
  const all: { address: string; payload: unknown }[] = [];
  const apns = createHttp2Server(
    (request, response) =>
      void text(request).then(
        (body) => {
          all.push({ address: request.url.split("/").at(-1)!, payload: JSON.parse(body) });
          response.end();
        },
        () => {},
      ),
  );
  const fcm = createServer(
    (request, response) =>
      void text(request).then(
        (body) => {
          if (request.url !== "/token") {
            const { message } = JSON.parse(body) as { message: { token: string; data: unknown } };
            all.push({ address: message.token, payload: message.data });
          }
          response
            .setHeader("Content-Type", "application/json")
            .end('{"access_token": "test", "token_type": "Bearer", "expires_in": 3600}');
        },
        () => {},
      ),
  );
  const [apnsUrl, fcmUrl] = [await listen(apns), await listen(fcm)];
  const directory = mkdtempSync(tmpdir() + "/parley-push-");
  const pem = { type: "pkcs8", format: "pem" } as const;
  writeFileSync(directory + "/AuthKey_ABC123DEFG.p8", generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export(pem));
  writeFileSync(
    directory + "/fcm.json",
    JSON.stringify({
      type: "service_account",
      project_id: "test",
      client_email: "test@example.com",
      token_uri: fcmUrl + "/token",
      private_key: generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export(pem),
    }),
  );
  Object.assign(process.env, {
    PARLEY_APNS_KEY_FILE: directory + "/AuthKey_ABC123DEFG.p8",
    PARLEY_APNS_TEAM_ID: "DEF123GHIJ",
    PARLEY_APNS_TOPIC: "com.example.chat",
    PARLEY_APNS_URL: apnsUrl,
    PARLEY_FCM_CREDENTIALS_FILE: directory + "/fcm.json",
    PARLEY_FCM_URL: fcmUrl,
    // Only a message that no device has confirmed is notified.
    PARLEY_NOTIFY_AFTER: "1s",
    PARLEY_NOTIFY_INTERVAL: "1s",
    PARLEY_NOTIFY_UNREAD_AFTER: "0",
  });
  return {
    received: (address) => all.filter((one) => one.address === address).map((one) => one.payload),
    close() {
      apns.close();
      fcm.close();
      rmSync(directory, { recursive: true });
    },
  };
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
