import { useBadge, useComposer, useConversation, useConversations, usePresence, useSearch, useTyping } from "@parleychat/react-native";
import { useState } from "react";
import { ChatScreen } from "../../example/src/ChatScreen.tsx";
import { ListScreen } from "../../example/src/ListScreen.tsx";
import { files } from "../../src/files.ts";
import { equal, mount, online, open, pair, png, textsOf, until } from "./check.jsx";
import { fileUrl, phone, setNetwork } from "./phone/state.js";

function Screens() {
  const [id, setId] = useState();
  return id ? <ChatScreen id={id} onBack={() => setId(undefined)} /> : <ListScreen onOpen={setId} />;
}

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

  async "the example's screens list, read, write and show a photo"(setup) {
    const bob = await online(await open(setup, "bob"));
    const { renderer } = mount(setup, { children: <Screens /> });
    const find = (type, matches) =>
      until(() => renderer.toJSON() && renderer.root.findAll((node) => node.type === type && matches(node.props))[0]);
    const shows = (text) => find("Text", ({ children }) => children === text);
    const press = async (title) => (await find("Button", (props) => props.title === title && !props.disabled)).props.onPress();
    const type = async (placeholder, text) =>
      (await find("TextInput", (props) => props.placeholder === placeholder)).props.onChangeText(text);

    await shows("No conversations yet");
    await type("User name", bob.user);
    await press("New chat");
    await type("Message", "Hello, Bob");
    await press("Send");
    await shows("delivered");
    const [{ id }] = bob.conversations();
    equal(await textsOf(bob, id), ["Hello, Bob"]);

    await press("Back");
    await shows("Chats");
    await bob.send(id, "Hello, Ann");
    await shows(1);
    (await find("Pressable", () => true)).props.onPress();
    await until(() => bob.conversation(id).tick(bob.conversation(id).last) === "read");

    const path = `${phone.home}/cache/lake.png`;
    await files.write(path, png);
    phone.photo = { uri: fileUrl(path), width: 4, height: 3, mimeType: "image/png", fileSize: png.length };
    await press("Photo");
    const { props } = await find("Image", ({ source }) => source);
    equal(await files.download(props.source.uri, `${path}.copy`, { progress() {}, signal: new AbortController().signal }), {
      status: 200,
      type: "image/png",
    });
  },
};
