import { useBadge, useComposer, useConversation, useConversations, usePresence, useSearch, useTyping } from "@parleychat/react-native";
import { equal, mount, pair, textsOf, until } from "./check.jsx";
import { phone, setNetwork } from "./phone/state.js";

export const hookCases = {
  async "the hooks follow a conversation"(setup) {
    const { bob, id } = await pair(setup);
    const app = mount(setup, {
      locale: "de",
      useMore: () => ({
        ...useConversations(),
        chat: useConversation(id),
        composer: useComposer(id),
        badge: useBadge(),
        typing: useTyping(id),
        presence: usePresence(bob.user),
        search: useSearch("lunch"),
      }),
    });
    const { seen } = app;
    await app.online();
    await until(() => seen.presence?.online);
    await until(() => {
      bob.typing(id, true);
      return seen.typing[0] === bob.user;
    });
    await bob.send(id, "Lunch? 🥗");
    await until(() => seen.badge === 1 && seen.chat.messages.at(-1)?.text === "Lunch? 🥗" && seen.conversations[0].unread === 1);
    await seen.chat.markRead();
    await until(() => seen.badge === 0);

    seen.composer.setText("x".repeat(seen.client.bodyMax + 2));
    equal(await seen.composer.send(), false);
    await until(() => / 2 Bytes /.test(seen.composer.error)); // a plural, without Intl.PluralRules
    seen.composer.setText("Yes");
    equal(await seen.composer.send(), true);
    await until(async () => (await textsOf(bob, id)).includes("Yes"));

    // Another token opens another client on the same stores, which searches again.
    const { client } = seen;
    app.update({ token: () => setup.tokens.ann });
    await until(() => seen.client && seen.client !== client && seen.search.hits.length === 1);
    equal(seen.client.device, client.device);
    app.renderer.unmount();
    await until(() => phone.appStates.listeners.size === 0);
  },

  async "without a network, the provider shows the stored list and queues a message"(setup) {
    const { ann, bob, id } = await pair(setup);
    await bob.close();
    await ann.close();
    setNetwork("NONE");
    const { seen } = mount(setup, { useMore: () => ({ ...useConversations(), chat: useConversation(id) }) });
    await until(() => seen.conversations?.[0]?.id === id && seen.connection.error?.code === "network");
    await seen.client.send(id, "From the tunnel");
    await until(() => seen.chat.drafts[0]?.status === "queued");
    setNetwork("CELLULAR");
    await until(() => seen.chat.messages.at(-1)?.text === "From the tunnel");
  },
};
