import type { AnyEvent, Connection, Draft } from "../api.js";
import type { Progress } from "../encryption-api.js";
import type { ParleyError } from "../errors.js";
import * as ranges from "../ranges.js";
import type { MessageRecord } from "../store.js";
import { conversationData, draftView, itemsOf, sameData } from "../views.js";
import type { Conv, ConversationData } from "./conversation.js";
import type { Core } from "./core.js";
import type { Pending } from "./pending.js";

/** A change that every tab applies and reports to its app. It is plain data, so that it can be posted. */
export interface Patch {
  user?: string;
  device?: string;
  bodyMax?: number;
  features?: readonly string[] | undefined;
  connection?: Connection;
  /** The server's time minus the device's, in milliseconds. */
  clockOffset?: number | undefined;
  /** The store has failed, and the device continues in memory. */
  inMemory?: true;
  /** With `inMemory`: see `FallbackStore.full`. */
  full?: boolean | undefined;
  conversations?: readonly ConversationData[];
  gone?: readonly string[];
  /** With their place among the drafts of their conversation. */
  drafts?: readonly { readonly order: number; readonly draft: Draft }[];
  /** Drafts that are messages now, and were reported as such. */
  settled?: readonly Draft[];
  discarded?: readonly Draft[];
  events?: readonly AnyEvent[];
  /** The user's account has changed, and how far a call about it has come. */
  account?: true;
  progress?: { readonly call: string; readonly value: Progress };
}

/** How many messages an event has at most. */
const eventMax = 500;

/** Returns events for the stored messages that the app has not received yet, and marks them as received. */
export async function messageEvents(core: Pick<Core, "holds" | "live" | "messages" | "meta">, of: readonly Conv[]): Promise<AnyEvent[]> {
  const events: AnyEvent[] = [];
  for (const v of of) {
    while (core.holds(v) && v.tellable > v.told) {
      const from = v.told + 1;
      const next = ranges.within(v.r.held, from, v.tellable)[0];
      if (!next) break;
      const span = [next[0], Math.min(next[1], next[0] + eventMax - 1)] as const;
      const stored = recent(v, span) ?? (await core.messages(v.r.id, span[0], span[1], eventMax));
      const messages = stored.filter((m) => !ranges.run(v.r.hidden, m.seq)); // hidden during the read
      if (v.told + 1 !== from) continue; // a restore happened during the read
      v.told = span[1];
      for (const seq of v.untold.keys()) if (seq <= v.told) v.untold.delete(seq);
      events.push({
        type: "messages",
        id: v.r.id,
        items: itemsOf(v.r.id, span, messages, core.meta.user),
        ...(next[0] > from && { hole: { from, to: next[0] - 1 } }),
      });
      for (const m of messages) core.live.wrote(m.conversation, m.from);
    }
  }
  return events;
}

/** Returns the patch for a committed batch, and frees the bodies of the drafts that it settles. */
export function patchOf(
  core: Pick<Core, "conversations" | "holds" | "meta" | "outbox" | "shown">,
  p: Pending,
  messages: readonly AnyEvent[],
): Patch {
  const { user, device, bodyMax, features } = core.meta;
  const drafts = [...p.drafts]
    .filter((d) => core.outbox.drafts.get(d.r.id) === d)
    // A draft that the app has seen as a message can be stored again, but not shown again.
    .filter(({ r }) => r.status !== "sent" || core.conversations.get(r.conversation)?.untoldDrafts.has(r.id))
    .map(({ r, progress }) => ({ order: r.order, draft: draftView(r, progress) }));
  const conversations: ConversationData[] = [];
  const settled: Draft[] = [];
  for (const v of p.conversations) {
    const here = core.holds(v);
    if (here && v.stated) {
      const data = conversationData(v, user, core.meta.readOnly);
      if (!v.shown || !sameData(v.shown, data)) conversations.push((v.shown = data));
    }
    for (const [id, seq] of v.untoldDrafts) {
      if (seq > v.told && here) continue;
      v.untoldDrafts.delete(id);
      const d = core.outbox.drafts.get(id);
      if (!d) continue;
      settled.push(draftView(d.r));
      d.r.text = d.r.data = d.r.metadata = d.r.card = undefined;
    }
  }
  return {
    user,
    device,
    bodyMax,
    features,
    conversations,
    drafts,
    settled,
    gone: p.changes.gone.filter((id) => !core.conversations.has(id)),
    discarded: p.dropped.filter((d) => !core.outbox.drafts.has(d.r.id)).map((d) => draftView(d.r)),
    events: [...p.events, ...messages].map((e) => ("items" in e ? { ...e, items: core.shown(e.items) } : e)),
  };
}

/** The messages of a range, if all of them are in memory. */
function recent(v: Conv, [from, to]: readonly [number, number]): MessageRecord[] | undefined {
  const messages: MessageRecord[] = [];
  for (let i = 0; i <= to - from; i++) {
    // past 2^53 a sequence has no next
    const m = v.untold.get(from + i);
    if (!m) return undefined;
    messages.push(m);
  }
  return messages;
}

/** Returns the patch that reports a stopped client. */
export function stoppedPatch(e: ParleyError): Patch {
  const error = e.toFailure();
  return { connection: { status: "stopped", error }, events: [{ type: "stopped", error }] };
}
