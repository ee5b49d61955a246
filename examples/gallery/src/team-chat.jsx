import { Avatar, BackButton, Chat, ConversationMenuButton, IconButton, MenuItem, ParleyProvider } from "@parleychat/react";
import { MessageContent, MessageFooter, MessageTime, useClient, useUser } from "@parleychat/react";
import "./team-chat.css";

function Row({ message, first }) {
  const client = useClient();
  const sender = useUser(message.from ?? client.user); // a pending message has no sender yet
  return (
    <div className="team-row" data-first={first}>
      <div>{first && <Avatar user={sender.user} />}</div>
      <div>
        {first && <bdi className="team-sender">{sender.name}</bdi>}
        <span className="team-time">
          <MessageTime />
        </span>
        <MessageContent />
        <MessageFooter />
      </div>
    </div>
  );
}

const components = {
  Message: Row,
  PendingMessage: Row,
  SystemMessage: ({ text }) => <p className="team-event">{text}</p>,
  Header: ({ conversation, title, back, openDetails }) => (
    <div className="team-bar">
      <BackButton onClick={back} />
      <h2>{conversation.peer ? title : `# ${title}`}</h2>
      <ConversationMenuButton conversation={conversation} openDetails={openDetails} />
    </div>
  ),
  ListHeader: ({ newConversation }) => (
    <div className="team-bar team-workspace">
      <h1>Northwind</h1>
      <IconButton label="New conversation" onClick={newConversation}>
        +
      </IconButton>
    </div>
  ),
  ConversationRow: ({ conversation, title }) => (
    <span className="team-channel" data-unread={conversation.totalUnread > 0}>
      <span aria-hidden="true">{conversation.peer ? "@" : "#"}</span>
      <bdi>{title}</bdi>
      {conversation.totalUnread > 0 && <b>{conversation.totalUnread}</b>}
    </span>
  ),
  MessageMenu: ({ actions, children }) => (
    <>
      {children}
      <MenuItem icon="✓" onClick={actions.react && (() => actions.react("✅"))}>
        Mark as done
      </MenuItem>
    </>
  ),
};

export const TeamChat = (provider) => (
  <ParleyProvider {...provider} components={components} features={{ voiceMessages: false }}>
    <Chat className="team" rowHeight={36} />
  </ParleyProvider>
);
