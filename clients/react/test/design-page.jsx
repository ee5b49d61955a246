// The page of design.test.mjs. `show` changes the props.
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { Client, MemoryStore } from "@parleychat/client";
import * as parley from "@parleychat/react";
import "@parleychat/react/styles.css";

function OwnInput({ conversation, thread }) {
  const { setText, send } = parley.useComposer(conversation.id);
  const agree = () => {
    setText("Agreed");
    void send();
  };
  return <button onClick={agree}>{thread ? "Agree in thread" : "Agree"}</button>;
}

const designs = {
  forum: {
    Message: () => <parley.MessageContent />,
    Composer: OwnInput,
    PinBar: ({ messages, show }) => <button onClick={() => show(messages[0])}>Notice: {messages[0].text}</button>,
    ThreadHeader: ({ root, close }) => <button onClick={close}>Leave {root?.text}</button>,
    ThreadSummary: ({ message, open }) => <button onClick={open}>Comments: {message.replies.count}</button>,
  },
  shop: {
    Header: ({ title, back }) => (
      <h2>
        {back && <button onClick={back}>Leave</button>}Order of {title}
      </h2>
    ),
    MessageContent: ({ message, children }) => (message.text?.startsWith("parcel") ? <i>Shipment {message.status}</i> : children),
  },
  nested: {
    Message: () => <parley.MessageContent />,
    PendingMessage: ({ actions }) => actions.discard && <button onClick={actions.discard}>Drop</button>,
    MessageContent: ({ children }) => children,
    Attachment: ({ file, getUrl }) => (
      <button className="badge" onClick={async () => (document.title = await (await fetch(await getUrl())).text())}>
        <parley.Avatar user="nobody" />
        Read {file.name}
      </button>
    ),
    Avatar: ({ id }) => <parley.Avatar user={id} size="small" />,
    ComposerButtons: ({ insert, attach }) => (
      <>
        <parley.IconButton label="Thank" onClick={() => insert("Thanks!")} />
        <parley.IconButton label="Add log" onClick={() => attach([new File(["line 1"], "log.txt")])} />
      </>
    ),
  },
  desk: {
    MessageTools: ({ openMenu }) => <button onClick={openMenu}>Own tools</button>,
    DateSeparator: ({ text, date }) => <time dateTime={date.toISOString()}>Day: {text}</time>,
    SearchResult: ({ hit, title }) => `${hit.text} in ${title}`,
    Details: ({ conversation, close }) => <button onClick={close}>Hide {conversation.title}</button>,
  },
  throwing: {
    Message: ({ message, children }) => {
      if (message.text === "bad") throw new Error("broken slot");
      return <div data-custom>{children}</div>;
    },
  },
};

const root = createRoot(document.getElementById("root"));
let props = {};

globalThis.connect = (url, token) => Client.open({ url, token: () => token, store: new MemoryStore() });
globalThis.show = (change) => {
  props = { ...props, ...change };
  const { design, kind, ticket, style, ...provider } = props;
  root.render(
    <StrictMode>
      <parley.ParleyProvider {...provider} client={globalThis.client} components={designs[design]}>
        {ticket ? (
          <parley.SupportWidget conversation={ticket} create={() => globalThis.create()} />
        ) : (
          <parley.Chat filter={kind && ((c) => c.kind === kind)} style={style} />
        )}
      </parley.ParleyProvider>
    </StrictMode>,
  );
};
