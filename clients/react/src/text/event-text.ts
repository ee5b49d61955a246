// The sentences of system messages. Each is whole, because most languages inflect the verb for
// "you", and the article for "group" and "channel".
import type { SystemEvent, UserId } from "@parleychat/client";
import { spanText } from "../base/format.ts";
import { formatList, t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";
import type { Noun } from "../base/noun.ts";

const namedMax = 8;

/** eventText describes a system message, with the names that are shown now. */
export function eventText(from: UserId, e: SystemEvent | undefined, live: Live, of?: Noun): string {
  const me = live.client.user;
  const channel = of === "channel";
  if (channel && e?.type === "policy") return e.title || t("The channel settings were changed"); // see state/control-changes.ts
  const users = e?.users ?? [];
  const onlyMe = users.length === 1 && users[0] === me;
  const list = (you: string) =>
    users.length > namedMax
      ? t("{count} people|{count} people", { count: users.length })
      : formatList(users.map((u) => (u === me ? you : live.name(u))));
  const text =
    e &&
    ((of === "chat" && inChat(e)) ||
      (e.byOperator && byOperator(e, channel, onlyMe, list(users[0] === me ? t("You") : t("you")))) ||
      (from === me ? byMe(e, channel, onlyMe, list(t("yourself"))) : byOther(e, channel, onlyMe, list(t("you#object")), live.name(from))));
  return text ?? t("Unsupported update. Reload to update Parley.");
}

const roleOf = (e: SystemEvent): string =>
  ({ none: t("a non-member"), member: t("a member"), admin: t("an admin"), owner: t("an owner") })[e.role];

/** inChat replaces the sentences that would name a group. */
function inChat(e: SystemEvent): string | undefined {
  if (e.type === "created") return t("The conversation was started");
  if (e.type === "renamed") return t("The chat was renamed to “{title}”", { title: e.title });
  return e.type === "described" && e.byOperator ? t("The chat info was updated") : undefined;
}

function byOperator(e: SystemEvent, channel: boolean, onlyMe: boolean, names: string): string | undefined {
  const { title } = e;
  const count = e.users.length;
  switch (e.type) {
    case "created":
      if (!title) return t("The conversation was started");
      return channel ? t("The channel “{title}” was created", { title }) : t("The group “{title}” was created", { title });
    case "added":
      return onlyMe ? t("You were added") : t("{names} was added|{names} were added", { names, count });
    case "removed":
      return onlyMe ? t("You were removed") : t("{names} was removed|{names} were removed", { names, count });
    case "renamed":
      return channel ? t("The channel was renamed to “{title}”", { title }) : t("The group was renamed to “{title}”", { title });
    case "role":
      return onlyMe
        ? t("You are now {role}", { role: roleOf(e) })
        : t("{names} is now {role}|{names} are now {role}", { names, count, role: roleOf(e) });
    case "described":
      return channel ? t("The channel info was updated") : t("The group info was updated");
    case "encrypted":
      return t("End-to-end encryption was turned on");
    case "policy":
      return t("Member permissions were changed");
    case "pinned":
      return t("A message was pinned");
    case "unpinned":
      return t("A message was unpinned");
    case "frozen":
      return t("The conversation was closed");
    case "unfrozen":
      return t("The conversation was reopened");
    case "timer":
      return e.timer ? t("Messages now disappear after {span}", { span: spanText(e.timer) }) : t("Disappearing messages were turned off");
    default:
      return undefined;
  }
}

function byMe(e: SystemEvent, channel: boolean, onlyMe: boolean, names: string): string | undefined {
  const { title } = e;
  switch (e.type) {
    case "created":
      if (!title) return t("You started the conversation");
      return channel ? t("You created the channel “{title}”", { title }) : t("You created the group “{title}”", { title });
    case "added":
      return t("You added {names}", { names });
    case "removed":
      return t("You removed {names}", { names });
    case "left":
      return t("You left");
    case "renamed":
      return channel ? t("You renamed the channel to “{title}”", { title }) : t("You renamed the group to “{title}”", { title });
    case "role":
      return onlyMe ? t("You made yourself {role}", { role: roleOf(e) }) : t("You made {names} {role}", { names, role: roleOf(e) });
    case "described":
      return t("You updated the description or picture");
    case "policy":
      return t("You changed member permissions");
    case "pinned":
      return t("You pinned a message");
    case "unpinned":
      return t("You unpinned a message");
    case "frozen":
      return t("You froze the conversation");
    case "unfrozen":
      return t("You unfroze the conversation");
    case "joined":
      return t("You joined via invite link");
    case "timer":
      return e.timer
        ? t("You set messages to disappear after {span}", { span: spanText(e.timer) })
        : t("You turned off disappearing messages");
    case "encrypted":
      return t("You turned on end-to-end encryption");
    case "encryption_reset":
      return t("Encryption was reset by one of your devices. Messages sent just before may be unavailable.");
    default:
      return undefined;
  }
}

function byOther(e: SystemEvent, channel: boolean, onlyMe: boolean, names: string, name: string): string | undefined {
  const { title } = e;
  switch (e.type) {
    case "created":
      if (!title) return t("{name} started the conversation", { name });
      return channel
        ? t("{name} created the channel “{title}”", { name, title })
        : t("{name} created the group “{title}”", { name, title });
    case "added":
      return onlyMe ? t("{name} added you", { name }) : t("{name} added {names}", { name, names });
    case "removed":
      return onlyMe ? t("{name} removed you", { name }) : t("{name} removed {names}", { name, names });
    case "left":
      return t("{name} left", { name });
    case "renamed":
      return channel
        ? t("{name} renamed the channel to “{title}”", { name, title })
        : t("{name} renamed the group to “{title}”", { name, title });
    case "role":
      return onlyMe
        ? t("{name} made you {role}", { name, role: roleOf(e) })
        : t("{name} made {names} {role}", { name, names, role: roleOf(e) });
    case "described":
      return t("{name} updated the description or picture", { name });
    case "policy":
      return t("{name} changed member permissions", { name });
    case "pinned":
      return t("{name} pinned a message", { name });
    case "unpinned":
      return t("{name} unpinned a message", { name });
    case "frozen":
      return t("{name} froze the conversation", { name });
    case "unfrozen":
      return t("{name} unfroze the conversation", { name });
    case "joined":
      return t("{name} joined via invite link", { name });
    case "timer":
      return e.timer
        ? t("{name} set messages to disappear after {span}", { name, span: spanText(e.timer) })
        : t("{name} turned off disappearing messages", { name });
    case "encrypted":
      return t("{name} turned on end-to-end encryption", { name });
    case "encryption_reset":
      return t("Encryption was reset by a device of {name}. Messages sent just before may be unavailable.", { name });
    default:
      return undefined;
  }
}
