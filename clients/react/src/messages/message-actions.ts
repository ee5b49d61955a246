import type { Conversation, Item, Message } from "@parleychat/client";
import { isRoom } from "@parleychat/client";
import { may } from "../base/may.ts";
import type { Act, Action } from "../state/actions.ts";
import type { Offers } from "../state/features.ts";
import type { Live } from "../state/live.ts";
import type { MessageActions } from "../ui/slots.ts";
import { attachedOf } from "../uploads/attached.ts";
import { isClosed } from "../polls/closed.ts";
import type { Timeline } from "../state/timeline.ts";
import { hasThread } from "../threads/thread-texts.ts";
import { quotedBy } from "../base/thread.ts";

interface Context {
  conversation: Conversation;
  /** The loaded part of the conversation. */
  items: readonly Item[];
  timeline: Timeline;
  live: Live;
  offers: Offers;
  act: Act;
}

/** Returns what the user can do with a message. The menu, the hover tools, gestures and slots all offer just these. */
export function actionsOf(m: Message, context: Context): MessageActions {
  const { conversation: c, timeline, live, offers, act } = context;
  const action = (what: Action, allowed: boolean) => (allowed ? () => act(what, m) : undefined);
  const pins = offers("pins") && may.pin(c) && !m.deleted;
  const pinned = !!c.pinnedMessages?.includes(m.seq);
  const threaded = hasThread(m) || may.startThread(c, m);
  const stranger = isRoom(c) && !m.own && !m.notice && !!m.from;
  const outranked = stranger && (!m.fromStaff || c.role === "owner");
  return {
    ban: action("ban", outranked && may.remove(c)),
    silence: action("silence", outranked && may.silence(c)),
    block: action("block", stranger),
    copy: action("copy", !m.deleted && !!(m.text || attachedOf(m).caption)),
    delete: action("delete", offers("deleting") && (may.deleteForMe(c) || may.deleteForEveryone(c, m, live.lastOnline))),
    edit: action("edit", offers("editing") && may.edit(c, m, live.lastOnline) && may.writeIn(c, timeline.view.thread)),
    forward: action("forward", offers("forwarding") && may.forward(m)),
    react: offers("reactions") && may.react(c, m) ? (emoji) => act("react", m, emoji) : undefined,
    reply: action("reply", offers("replies") && !m.deleted && may.writeIn(c, timeline.view.thread)),
    report: action("report", offers("reporting") && !m.own && !m.deleted),
    retry: action("retry", mayRetry(m, context)),
    select: action("select", true),
    pin: action("pin", pins && !pinned && !m.unreadable),
    unpin: action("unpin", pins && pinned),
    openThread: action("thread", !!timeline.view.collapseThreads && threaded),
    viewVotes: action("votes", !!m.poll?.options.some(({ users }) => users.length > 0)),
    closePoll: action("close poll", !!m.poll && !isClosed(m.poll, m.seq, c) && may.closePoll(c, m)),
  };
}

/** A failed reply can be retried by the user who asked, until they write something else. */
function mayRetry(reply: Message, { conversation: c, items, live }: Context): boolean {
  if (!reply.failed || reply.own || reply.deleted || !may.writeIn(c, reply.thread) || live.client.drafts(c.id).length > 0) return false;
  const own = items.filter((i): i is Message => i.type === "message" && i.own && i.kind !== "system");
  const quoted = quotedBy(reply, reply.thread);
  const question = quoted ? own.find((m) => m.seq === quoted) : own.findLast((m) => !reply.thread || (m.thread ?? m.seq) === reply.thread);
  return !!question && !question.deleted && own.every((m) => m.seq < reply.seq);
}
