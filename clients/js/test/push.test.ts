// Push addresses, and the Web Push helper.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ParleyError, type PushAddress } from "../src/index.js";
import { subscribeWebPush, unsubscribeWebPush } from "../src/web-push.js";
import * as wire from "../src/wire/schema.js";
import { refuse, withFake, type FakeConnection } from "./fake.js";

const filled = (length: number, byte: number) => new Uint8Array(length).fill(byte);
const code = (expected: string) => (e: unknown) => e instanceof ParleyError && e.code === expected;

/** A browser's push manager. Like a real one, it refuses a second key. */
function browser(failure?: Error) {
  let current: object | null = null;
  let count = 0;
  const pushManager = {
    getSubscription: async () => current,
    async subscribe({ applicationServerKey, userVisibleOnly }: { applicationServerKey: Uint8Array; userVisibleOnly: boolean }) {
      if (failure) throw failure;
      assert.ok(userVisibleOnly && !current);
      return (current = {
        endpoint: `https://push.example/${++count}`,
        options: { applicationServerKey: applicationServerKey.buffer },
        getKey: (name: string) => (name === "auth" ? filled(16, 2) : filled(65, 4)).buffer,
        unsubscribe: async () => {
          current = null;
        },
      });
    },
  };
  return { pushManager } as unknown as ServiceWorkerRegistration;
}

async function answerSettings(s: FakeConnection, pushSettings: Partial<wire.PushSettings>): Promise<void> {
  const r = await s.request();
  assert.ok(r.push);
  s.reply(r, { pushSettings });
}

async function acceptAddress(s: FakeConnection): Promise<wire.SetPush> {
  const r = await s.request();
  s.reply(r, { done: {} });
  return r.setPush!;
}

test(
  "an address is set, read, listed and removed",
  withFake(async (fake) => {
    const { c, s } = await fake.online();
    const numbers = {
      apns: wire.PUSH_PROVIDER_APNS,
      apns_sandbox: wire.PUSH_PROVIDER_APNS_SANDBOX,
      fcm: wire.PUSH_PROVIDER_FCM,
      fcm_installation: wire.PUSH_PROVIDER_FCM_INSTALLATION,
    };
    for (const provider of ["apns", "apns_sandbox", "fcm", "fcm_installation"] as const) {
      const [sent] = await Promise.all([acceptAddress(s), c.push.set({ provider, address: "ab12", hidePreview: true })]);
      assert.deepEqual([sent.provider, sent.address, sent.hidePreview], [numbers[provider], "ab12", true]);
      const [settings] = await Promise.all([c.push.settings(), answerSettings(s, { ...sent, apns: true })]);
      assert.deepEqual([settings.web, settings.apns, settings.registered], [false, true, { provider, address: "ab12", hidePreview: true }]);
    }
    const [dataOnly] = await Promise.all([acceptAddress(s), c.push.set({ provider: "fcm", address: "ab12", dataOnly: true })]);
    const [chosen] = await Promise.all([c.push.settings(), answerSettings(s, dataOnly)]);
    assert.deepEqual([dataOnly.dataOnly, chosen.registered?.dataOnly], [true, true]);
    const devices = c.devices();
    s.reply(await s.request(), { devices: { devices: [{ push: wire.PUSH_PROVIDER_WEB }, {}, { push: 99 }] } });
    assert.deepEqual(
      (await devices).map((d) => d.push),
      ["web", undefined, undefined],
    );

    const [removal] = await Promise.all([acceptAddress(s), c.push.remove()]);
    assert.deepEqual([removal.provider, removal.address], [wire.PUSH_PROVIDER_NONE, ""]);
    const [settings] = await Promise.all([c.push.settings(), answerSettings(s, {})]);
    assert.equal(settings.registered, undefined);
  }),
);

test(
  "a missing or unknown provider does not remove the address",
  withFake(async (fake) => {
    const { c, s } = await fake.online();
    for (const provider of ["gcm", "", undefined])
      await assert.rejects(c.push.set({ provider, address: "x" } as PushAddress), code("bad_request"));
    assert.ok(!s.seen.some((r) => r.setPush));
  }),
);

test(
  "a subscription is reused until the server's key changes",
  withFake(async (fake) => {
    const { c, s } = await fake.online();
    const registration = browser();
    for (const [key, endpoint] of [
      [7, 1],
      [7, 1],
      [8, 2],
    ] as const) {
      const subscribed = subscribeWebPush(c, registration, { hidePreview: key === 8 });
      await answerSettings(s, { web: true, webKey: filled(65, key) });
      const sent = await acceptAddress(s);
      assert.deepEqual(
        [sent.provider, sent.address, sent.hidePreview],
        [wire.PUSH_PROVIDER_WEB, `https://push.example/${endpoint}`, key === 8],
      );
      assert.deepEqual([new Uint8Array(sent.p256dh), new Uint8Array(sent.auth)], [filled(65, 4), filled(16, 2)]);
      assert.deepEqual(new Uint8Array((await subscribed).options.applicationServerKey!), filled(65, key));
    }
    const ended = assert.rejects(unsubscribeWebPush(c, registration), code("not_member"));
    s.reply(await s.request(), refuse(2001));
    await ended;
    assert.equal(await registration.pushManager.getSubscription(), null, "it unsubscribes although the server refused");
  }),
);

test(
  "subscribing names the cause of a failure",
  withFake(async (fake) => {
    const { c, s } = await fake.online();
    await assert.rejects(subscribeWebPush(c, {} as ServiceWorkerRegistration), code("unsupported"));
    for (const [web, name, expected] of [
      [false, "", "unsupported"],
      [true, "NotAllowedError", "not_allowed"],
      [true, "AbortError", "unavailable"],
    ] as const) {
      await Promise.all([
        assert.rejects(subscribeWebPush(c, browser(new DOMException("no", name))), code(expected)),
        answerSettings(s, { web, webKey: filled(65, 7) }),
      ]);
    }
    assert.ok(!s.seen.some((r) => r.setPush));
  }),
);

test("the built helper throws the main entry point's error class", async () => {
  const main = (await import(`${process.env.PARLEY_JS}dist/index.js`)) as { ParleyError: typeof ParleyError };
  const helper = (await import(`${process.env.PARLEY_JS}dist/web-push.js`)) as {
    subscribeWebPush(client: object, registration: object): Promise<unknown>;
  };
  await assert.rejects(helper.subscribeWebPush({}, {}), main.ParleyError);
});

test(
  "an APNs topic goes with its own field for the address",
  withFake(async (fake) => {
    const address = { provider: "apns", address: "ab12", topic: "com.example.seller" } as const;
    const { c, s } = await fake.online();
    const [sent] = await Promise.all([acceptAddress(s), c.push.set(address)]);
    assert.deepEqual([sent.address, sent.topicAddress, sent.topic], ["", "ab12", address.topic]);
    const [settings] = await Promise.all([c.push.settings(), answerSettings(s, { ...address, provider: wire.PUSH_PROVIDER_APNS })]);
    assert.deepEqual(settings.registered, { ...address, hidePreview: false });
  }),
);
