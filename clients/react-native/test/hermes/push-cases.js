import { toUuid } from "@parleychat/client";
import { notificationOf, presentNotification, usePush } from "@parleychat/react-native/push";
import { equal, mount, pair, until } from "./check.jsx";
import { phone } from "./phone/state.js";

const id = "0b1e6f0e8a534c0e9d3a5f1d2c3b4a59";
const content = (fields) => ({
  type: "message",
  user: "ann",
  conversation: toUuid(id),
  seq: 7,
  badge: 5,
  title: "Bob",
  body: "Lunch?",
  ...fields,
});
const shown = () => phone.notifications.map(({ request }) => request.identifier);
const other = { request: { identifier: "the app's own", content: { data: {} }, trigger: null } };
const fromApns = (identifier, parley) => ({
  request: { identifier, content: { data: null }, trigger: { type: "push", payload: { aps: {}, parley } } },
});

export const pushCases = {
  async "the FCM token is registered, also after a failure and when it changes"(setup) {
    const app = mount(setup, { useMore: () => ({ push: usePush({ dataOnly: true }) }) });
    const client = await app.online();
    await until(() => /token failed/.test(app.seen.push.error?.message));
    phone.pushToken = "first";
    await until(() => app.seen.push.registered);
    equal((await client.push.settings()).registered, { provider: "fcm", address: "first", hidePreview: false, dataOnly: true });
    for (const devicePushToken of ["second", "third"]) phone.pushTokens.emit({ devicePushToken });
    await until(async () => (await client.push.settings()).registered.address === "third");
    equal(phone.badge, -1);
  },

  async "on iOS, reading and logging out remove notifications and set the badge"(setup) {
    Object.assign(phone, { os: "ios", pushToken: "ab".repeat(32) });
    const { bob, id } = await pair(setup);
    const app = mount(setup, { useMore: () => ({ push: usePush({ sandbox: true, hidePreview: true }) }) });
    const client = await app.online();
    await until(() => app.seen.push.registered);
    equal((await client.push.settings()).registered, { provider: "apns_sandbox", address: phone.pushToken, hidePreview: true });

    await bob.send(id, "Lunch?");
    await until(() => phone.badge === 1);
    phone.notifications = [
      other,
      fromApns("read", content({ conversation: toUuid(id), seq: client.conversation(id).last })),
      fromApns("unread", content()),
    ];
    await client.markRead(id);
    await until(() => phone.badge === 0 && shown().length === 2);
    equal(shown(), ["the app's own", "unread"]);

    await client.logOut();
    await until(() => shown().length === 1);
    equal(shown(), ["the app's own"]);
  },

  async "with the app's client, Android shows the text of an encrypted message"(setup) {
    const { ann, bob, id } = await pair(setup, { encryption: true });
    await bob.send(id, "Secret");
    const { seq } = await until(async () => (await ann.messages(id)).items.find(({ text }) => text === "Secret"));
    const parley = JSON.stringify(content({ conversation: toUuid(id), seq, user: ann.user, body: "New message", kind: "ciphertext" }));
    await until(async () => {
      await presentNotification({ data: { parley } }, { client: ann }); // on a slow machine, it may give up
      return phone.notifications[0].request.content.body === "Secret";
    });
  },

  async "a push is recognized in each of Expo's shapes, and shown and removed in order"() {
    const data = (fields) => ({ parley: JSON.stringify(content(fields)) });
    const task = (fields) => ({ notification: null, data: data(fields) });
    const tap = { actionIdentifier: "default", notification: { request: { trigger: { type: "push" }, content: { data: data() } } } };
    for (const push of [data(), task(), tap, fromApns("a", content())]) equal(notificationOf(push)?.conversation, id);
    for (const push of [undefined, null, 7, {}, other, { data: { parley: "{" } }])
      equal([notificationOf(push), await presentNotification(push)], [undefined, false]);

    await presentNotification(tap);
    await presentNotification({ ...task(), notification: { title: "Bob" } });
    equal(shown(), []);
    await presentNotification(task({ seq: 8, body: "Newer" }), { channelId: "chat" });
    await presentNotification(task());
    equal(
      phone.notifications.map(({ request }) => [request.identifier, request.content.body, request.trigger.channelId]),
      [[toUuid(id), "Newer", "chat"]],
    );

    phone.notifications.push(other, {
      request: { identifier: `expo-notifications://foreign_notifications?tag=${toUuid(id)}&id=0`, content: {}, trigger: null },
    });
    await presentNotification(task({ type: "clear" }));
    equal(shown(), [toUuid(id), "the app's own"]);
    await presentNotification(task({ type: "clear", seq: 8, badge: 0 }));
    equal(shown(), ["the app's own"]);

    phone.os = "ios";
    await presentNotification({ notification: null, data: { parley: content() } });
    equal([shown(), phone.badge], [["the app's own"], 5]);
  },
};
