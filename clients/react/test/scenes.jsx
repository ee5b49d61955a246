// The apps that the tests render, in a browser and on a server.
import { StrictMode, useEffect } from "react";
import { Chat, Composer, ConversationList, ConversationView, MessageList, ParleyProvider, SupportWidget } from "@parleychat/react";
import {
  useBadge,
  useClient,
  useComposer,
  useConnection,
  useConversation,
  useConversations,
  usePresence,
  useSearch,
  useTyping,
  useUser,
} from "@parleychat/react/hooks";

/** Hooks gives the test the hooks' latest results. */
function Hooks({ conversation, peer, query = "" }) {
  const results = {
    badge: useBadge(),
    composer: useComposer(conversation),
    connection: useConnection(),
    one: useConversation(conversation),
    list: useConversations(),
    presence: usePresence(peer),
    search: useSearch(query),
    typing: useTyping(conversation),
    user: useUser(peer ?? ""),
  };
  useEffect(() => {
    globalThis.hooks = results;
  });
  return <output>{results.connection.status}</output>;
}

function ExposeClient() {
  const client = useClient();
  useEffect(() => {
    globalThis.client = client;
  }, [client]);
  return null;
}

const box = { height: 600 };
const scenes = {
  none: () => null,
  hooks: Hooks,
  chat: ({ width, open }) => <Chat conversation={open} style={{ ...box, width }} />,
  view: ({ conversation }) => <ConversationView conversation={conversation} style={box} />,
  parts: ({ conversation }) => (
    <div style={{ ...box, display: "grid", gridTemplate: "1fr auto / 320px 1fr" }}>
      <ConversationList
        conversation={conversation}
        onConversationChange={(id) => globalThis.show({ conversation: id })}
        style={{ gridRow: "span 2" }}
      />
      <MessageList conversation={conversation} />
      <Composer conversation={conversation} />
    </div>
  ),
  widget: ({ peer }) => <SupportWidget conversation={(client) => client.createDirect(peer)} />,
  all: (props) => (
    <>
      {["hooks", "chat", "view", "parts", "widget"].map((name) => {
        const Scene = scenes[name];
        return <Scene key={name} {...props} />;
      })}
    </>
  ),
};

const replacements = {
  Message: ({ message, children }) => (
    <>
      {children}
      <button className="badge mine">Star {message.seq}</button>
    </>
  ),
  Header: ({ conversation }) => <h2>Order of {conversation.peer.user}</h2>,
};

const cards = {
  "shop.order": ({ card, message, children }) =>
    message.notice ? (
      <p data-order style={{ margin: "6px 0 0", padding: 10, borderRadius: 8, background: "var(--parley-bg-sunken)" }}>
        <b>{card.item}</b>
        <br />
        {card.status.toUpperCase()}
      </p>
    ) : (
      children
    ),
};

export function App({ scene = "none", replace, url, token, client, encryption, locale, translations, theme, ...props }) {
  const Scene = scenes[scene];
  return (
    <StrictMode>
      <ParleyProvider
        {...{ url, token, client, encryption, locale, translations, theme, cards }}
        components={replace ? replacements : undefined}
      >
        <ExposeClient />
        <Scene {...props} />
      </ParleyProvider>
    </StrictMode>
  );
}
