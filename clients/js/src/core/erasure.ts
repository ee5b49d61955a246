import { annotators, withUsers } from "../annotations.js";
import { noChanges, type Changes, type MessageRecord } from "../store.js";
import * as wire from "../wire/schema.js";
import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";

/** How many stored messages are rewritten at once. */
const pageMax = 1_000;

/**
 * Erasure removes an erased user from the device: name, picture, and user ID in messages.
 * A new user can take the same ID later. So it leaves other direct conversations alone, reads the
 * members of groups again, and changes messages there only up to the time of the erasure.
 */
export class Erasure {
  readonly #core: Core;
  readonly #user: string;
  readonly #direct: Conv | undefined;
  readonly #at: number;
  readonly #conversations: Conv[];

  /** Changes what is in memory. The ID was the user's until `at`. `direct` is the conversation whose state reported the erasure. */
  constructor(core: Core, user: string, at: number, direct?: Conv) {
    this.#core = core;
    this.#user = user;
    this.#direct = direct;
    this.#at = at;
    this.#conversations = [...core.conversations.values()].filter((v) => v === direct || v.r.kind !== wire.CONVERSATION_DIRECT);
    for (const v of this.#conversations) {
      const { members, preview, reaction } = v.r;
      if (reaction?.user === user) delete v.r.reaction;
      const member = v.member(user);
      v.untold.clear(); // the store has them
      v.r.preview &&= this.#anonymized(v, v.r.preview);
      if (member) {
        v.r.members = members.filter((m) => m !== member);
        v.memberViews = undefined;
        v.membersStale = true;
        core.pulls.want(v);
      }
      if (member || v.r.preview !== preview || v.r.reaction !== reaction) core.put(v);
    }
    core.live.erased(user);
  }

  /** Rewrites the stored messages, and those in `next`, which the caller stores afterwards. Because `next`
   * has the state that reported the erasure, the server reports it again after a crash in between. */
  async apply(next: Changes): Promise<void> {
    const { store } = this.#core;
    for (const v of this.#conversations) {
      const { id } = v.r;
      next.messages = next.messages.map((m) => (m.conversation === id ? this.#anonymized(v, m) : m));
      for (let from = 1; ;) {
        const page = await store.messages(id, from, Number.MAX_SAFE_INTEGER, pageMax);
        const again = { from, to: page.at(-1)?.seq ?? 0 };
        const messages = page.map((m) => this.#anonymized(v, m)).filter((m, i) => m !== page[i]);
        if (messages.length > 0) {
          await store.apply({ ...noChanges(), messages });
          this.#core.note({ type: "amended", id, items: [], again });
        }
        if (page.length < pageMax) break;
        from = again.to + 1;
      }
    }
  }

  /** Returns a message with an empty string for the user, as the server has it; the same object if it does not name them. */
  #anonymized(v: Conv, m: MessageRecord): MessageRecord {
    const { from, mentions, event, reactions, annotations, summary } = m;
    const named = [from, mentions, event?.users, reactions?.map((r) => r.users), annotators(annotations), summary?.authors]
      .flat(2)
      .includes(this.#user);
    if (!named || (v !== this.#direct && m.at > this.#at)) return m;
    const one = (user: string) => (user === this.#user ? "" : user);
    return {
      ...m,
      from: one(from),
      ...(mentions && { mentions: mentions.map(one) }),
      ...(event && { event: { ...event, users: event.users.map(one) } }),
      ...(annotations && { annotations: withUsers(annotations, one) }),
      ...(summary && { summary: { ...summary, authors: summary.authors.map(one) } }),
      ...(reactions && { reactions: reactions.map((r) => ({ ...r, users: r.users.map(one) })) }),
    };
  }
}
