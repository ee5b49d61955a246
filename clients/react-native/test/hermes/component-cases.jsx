// The components on the real host, in an engine without a DOM and with little of Intl. ../screens.test.mjs checks their layout.
import { Chat } from "@parleychat/react-native/components";
import { files } from "../../src/files.ts";
import { equal, mount, pair, png, until } from "./check.jsx";
import { fileUrl, localPath, phone, setAppState, setNetwork } from "./phone/state.js";

const textOf = (node) => (typeof node === "string" ? node : node.children.map(textOf).join(""));

function screenOf({ renderer }) {
  const all = (matches) => (renderer.toJSON() ? renderer.root.findAll((node) => typeof node.type === "string" && matches(node)) : []);
  const find = (type, matches) =>
    until(() => all((node) => node.type === type && matches(node))[0]).catch(() => {
      throw new Error(`no ${type} matches; the screen shows ${JSON.stringify(all((node) => node.type === "Text").map(textOf))}`);
    });
  const named = (name) => (node) => !node.props.disabled && (node.props["aria-label"] ?? textOf(node)).includes(name);
  return {
    find,
    shows: (text) => find("Text", (node) => textOf(node) === text),
    press: async (name) => (await find("Pressable", named(name))).props.onPress(),
    /** React Native throws on these. */
    strayTexts: () => all((node) => node.type !== "Text").flatMap((node) => node.children.filter((child) => typeof child === "string")),
  };
}

export const componentCases = {
  async "the components read and send, and show names and photos after a restart without a network"(setup) {
    const { ann, bob } = await pair(setup);
    await bob.setProfile({ name: "Bob Marsh" });
    const { id } = await bob.createGroup("Lake trip", [ann.user]);
    const path = `${phone.home}/cache/lake.png`;
    await files.write(path, png);
    const children = <Chat pickFiles={async () => [{ file: { path: fileUrl(path) } }]} />;
    const app = mount(setup, { children });
    const screen = screenOf(app);
    const client = await app.online();
    await screen.press("Lake trip");
    await screen.shows("Bob Marsh, you");

    setAppState("inactive");
    await bob.send(id, "Bring **boots**, see example.com", { markdown: true });
    await screen.shows("boots");
    equal([client.conversation(id).unread > 0, phone.announced], [true, []]);
    setAppState("active");
    await until(() => client.conversation(id).unread === 0);
    await bob.send(id, "Ready?");
    await until(() => phone.announced.includes("Bob Marsh: Ready?"));
    await until(() => client.conversation(id).unread === 0);

    await screen.press("Attach files");
    await screen.press("Send");
    await until(() => bob.conversation(id).preview?.kind === "image" && client.drafts(id).length === 0);
    await client.download(id, bob.conversation(id).preview.media[0]);
    equal(screen.strayTexts(), []);
    const list = await screen.find("FlatList", ({ props }) => props.inverted);
    list.props.onLayout({ nativeEvent: { layout: { height: 600 } } });
    list.props.onContentSizeChange(400, 900);
    await until(() => list.props.maintainVisibleContentPosition);
    phone.backButton.emit();
    await until(() => phone.backButton.listeners.size === 0);

    app.renderer.unmount();
    await Promise.all([client.close(), bob.close()]);
    setNetwork("NONE");
    const offline = screenOf(mount(setup, { children }));
    await offline.press("Lake trip");
    await offline.shows("Bob Marsh");
    const photo = await offline.find("Image", ({ props }) => props.source.uri.startsWith("file:"));
    equal([...(await files.read(localPath(photo.props.source.uri)))], [...png]);
  },
};
