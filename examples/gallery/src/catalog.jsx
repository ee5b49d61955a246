// The pages that show each component and each slot.
import { useMemo, useState } from "react";
import { Chat, Composer, ConversationList, ConversationView, MessageList, ParleyProvider, useConversations } from "@parleychat/react";
import { Avatar, BackButton, ConversationMenuButton, FormattedText, IconButton } from "@parleychat/react";

const samples = {
  ConversationList: () => <ConversationList />,
  "ConversationList, only groups": () => <ConversationList filter={(c) => c.kind === "group"} />,
  ConversationView: ({ conversation }) => <ConversationView conversation={conversation.id} />,
  MessageList: ({ conversation }) => <MessageList conversation={conversation.id} />,
  Composer: ({ conversation }) => <Composer conversation={conversation.id} />,
  "Inner parts": ({ conversation }) => (
    <div className="gallery-parts">
      <code>Avatar</code>
      <Avatar conversation={conversation} />
      <code>BackButton</code>
      <BackButton onClick={() => history.back()} />
      <code>IconButton</code>
      <IconButton label="Reload" onClick={() => location.reload()}>
        ↻
      </IconButton>
      <code>ConversationMenuButton</code>
      <ConversationMenuButton conversation={conversation} />
      <code>FormattedText</code>
      <FormattedText text="*Bold* and `code`" />
    </div>
  ),
};

/** Where to look for each slot. */
const slots = {
  ConversationRow: "In the list.",
  ListHeader: "Above the list.",
  Avatar: "In the list, the header and beside messages.",
  Empty: "Close the conversation, or search for something that is not there.",
  ConversationMenu: "Right-click a conversation.",
  Header: "Open a conversation.",
  Message: "Open a conversation.",
  MessageContent: "Open a conversation.",
  MessageMenu: "Right-click a message.",
  SystemMessage: "At the start of a group.",
  PendingMessage: "Stop the server, and send a message.",
  Attachment: "Open the group “launch”.",
  Composer: "Below the messages.",
  ComposerButtons: "Beside the input.",
  PinBar: "Open the group “general”.",
  ThreadSummary: "Open the group “general”.",
  ThreadHeader: "Open the thread in “general”.",
};

function Choice({ label, options, value, choose, children }) {
  return (
    <div className="gallery-choice">
      <select aria-label={label} value={value} onChange={(event) => choose(event.target.value)}>
        {Object.keys(options).map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
      {children}
    </div>
  );
}

function Sample({ name }) {
  const conversation = useConversations().conversations.find((c) => c.kind === "group");
  const Chosen = samples[name];
  return <div className="gallery-frame">{conversation && <Chosen conversation={conversation} />}</div>;
}

export function Components(provider) {
  const [name, setName] = useState("ConversationView");
  return (
    <div className="gallery-catalog">
      <Choice label="Component" options={samples} value={name} choose={setName}>
        The three designs show Chat, SupportWidget, MenuItem and the parts of a message.
      </Choice>
      <ParleyProvider {...provider}>
        <Sample name={name} />
      </ParleyProvider>
    </div>
  );
}

/** Outline marks a slot, and names its props in a tooltip. */
const Outline = ({ children, ...props }) => (
  <span className="gallery-slot" title={`Props: ${Object.keys(props).join(", ")}`}>
    {children}
  </span>
);

export function Slots(provider) {
  const [name, setName] = useState("ConversationRow");
  const components = useMemo(() => ({ [name]: Outline }), [name]);
  return (
    <div className="gallery-catalog">
      <Choice label="Slot" options={slots} value={name} choose={setName}>
        {slots[name]} Point at an outline to see the slot’s props.
      </Choice>
      <ParleyProvider {...provider} components={components}>
        <div className="gallery-frame">
          <Chat />
        </div>
      </ParleyProvider>
    </div>
  );
}
