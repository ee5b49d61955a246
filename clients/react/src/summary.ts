import type { ConversationKind, Kind, Message, SystemEvent, UserId } from "@parleychat/client";
import { attachedOf } from "./attached.ts";
import { listed, spanText } from "./format.ts";
import type { Live } from "./live.ts";

const kinds: Record<Kind, string> = {
  text: "", system: "", image: "Photo", video: "Video", audio: "Audio", document: "Document",
  ciphertext: "Encrypted message", unknown: "Unsupported message. Reload to update Parley.",
};

/** kindTitle names what is inside a message that is not text. */
export const kindTitle = (kind: Kind): string => kinds[kind];

/** summary is a message in a line. */
export function summary(m: Pick<Message, "kind" | "text"> & Partial<Message>, live: Live, of?: ConversationKind): string {
  if (m.kind === "system") return eventText(m.from ?? "", m.event, live, of);
  if (m.deleted) return m.own ? "You deleted this message" : "This message was deleted";
  if (m.waiting) return "Waiting for this message";
  if (m.unreadable) return m.unreadable === "history" ? "Message not available on this device" : "This message couldn’t be decrypted";
  if (m.kind === "audio" && !attachedOf(m).caption && attachedOf(m).files[0]?.waveform) return "Voice message";
  if (m.kind !== "text") return inLine(attachedOf(m).caption || (m.kind === "document" && attachedOf(m).files[0]?.name) || kinds[m.kind]);
  return inLine(m.text ?? "") || (m.streaming ? "Writing…" : "Empty message");
}

const inLine = (text: string): string => text.slice(0, 200).replace(/\s+/gu, " ").trim();

const roles = { none: "a non-member", member: "a member", admin: "an admin", owner: "an owner" };

/** eventText tells what a system message says, with the names that are shown now. */
export function eventText(from: UserId, e: SystemEvent | undefined, live: Live, of?: ConversationKind): string {
  const by = live.name(from);
  const me = live.client.user;
  const whom = (users: readonly UserId[]) =>
    users.length > 8 ? `${users.length} people` : listed(users.map((u) => (u === me ? (u === from ? "yourself" : "you") : live.name(u))));
  const what = of === "channel" ? "channel" : "group";
  if (e?.byOperator) {
    const who = whom(e.users).replace(/^you\b/, (you) => (e.users[0] === me ? "You" : you));
    const one = e.users.length === 1 && e.users[0] !== me;
    switch (e.type) {
      case "created": return e.title ? `The ${what} “${e.title}” was created` : "The conversation was started";
      case "added": case "removed": return `${who} ${one ? "was" : "were"} ${e.type}`;
      case "renamed": return `The ${what} was renamed to “${e.title}”`;
      case "role": return `${who} ${one ? "is" : "are"} now ${roles[e.role]}`;
      case "described": return `The ${what} info was updated`;
      case "encrypted": return "End-to-end encryption was turned on";
      case "policy": return "Member permissions were changed";
      case "timer": return e.timer ? `Messages now disappear after ${spanText(e.timer)}` : "Disappearing messages were turned off";
    }
  }
  switch (e?.type) {
    case "created":
      return e.title ? `${by} created the ${what} “${e.title}”` : `${by} started the conversation`;
    case "added": return `${by} added ${whom(e.users)}`;
    case "removed": return `${by} removed ${whom(e.users)}`;
    case "left": return `${by} left`;
    case "renamed": return `${by} renamed the ${what} to “${e.title}”`;
    case "role": return `${by} made ${whom(e.users)} ${roles[e.role]}`;
    case "described": return `${by} updated the description or picture`;
    case "policy": return `${by} changed member permissions`;
    case "joined": return `${by} joined via invite link`;
    case "timer": return e.timer ? `${by} set messages to disappear after ${spanText(e.timer)}` : `${by} turned off disappearing messages`;
    case "encrypted": return `${by} turned on end-to-end encryption`;
    case "encryption_reset": return `Encryption was reset by ${from === me ? "one of your devices" : `a device of ${by}`}. Messages sent just before may be unavailable.`;
    default: return "Unsupported update. Reload to update Parley.";
  }
}
