import { MessageRow } from "./MessageRow.tsx";
import type { Message } from "./types.ts";

interface Props {
  conversation: string;
  messages: Message[];
  reported: number[];
  sought?: number;
  onDeleted: () => void;
  onBanned?: () => void;
  /** Opens the thread of a root at one of its messages. */
  onThread?: (root: number, at: number) => void;
}

/** A page of a conversation or of a thread. */
export function MessageList({ conversation, messages, reported, sought, onDeleted, onBanned, onThread }: Props) {
  if (messages.length === 0) return <p class="card empty">No messages here. They may have expired.</p>;
  return (
    <ol class="card rows messages">
      {messages.map((m) => (
        <MessageRow
          key={m.seq}
          conversation={conversation}
          message={m}
          reported={reported.includes(m.seq)}
          sought={m.seq === sought}
          quoted={messages.find(({ seq }) => seq === m.reply_to)}
          onDeleted={onDeleted}
          onBanned={onBanned}
          onThread={onThread && ((root) => onThread(root, m.seq))}
        />
      ))}
    </ol>
  );
}
