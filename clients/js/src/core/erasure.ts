import { annotators, withUsers } from "../annotations.js";
import { noChanges, type Changes, type MessageRecord } from "../store.js";
import * as wire from "../wire/schema.js";
import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";

/** How many stored messages one step checks. Each read counts as `readCost` more. */
const stepMax = 500;
const readCost = 20;

/**
 * Removes erased users from the device: name, picture, and user ID in messages.
 * A new user can take the same ID later. So it leaves other direct conversations alone, reads the
 * members of groups again, and changes messages there only up to the time of the erasure.
 *
 * One pass rewrites the store for all users, in steps between other writes. Until it ends, reads go through `anonymized`.
 */
export class Erasures {
  readonly #core: Core;
  #resting = false;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Changes what is in memory, and restarts the pass. The ID was the user's until `at`. The state of `direct` reported the erasure. */
  add(user: string, at: number, direct = ""): void {
    const core = this.#core;
    core.meta.erasing = { users: [...(core.meta.erasing?.users ?? []), { user, at, direct }], id: "", from: 1 };
    core.putMeta();
    for (const v of core.conversations.values()) {
      if (!covers(v, direct)) continue;
      const { id, last, members, preview, reaction } = v.r;
      if (reaction?.user === user) delete v.r.reaction;
      const member = v.member(user);
      v.untold.clear(); // the store has them
      v.r.preview &&= this.anonymized([v.r.preview])[0]!;
      if (member) {
        v.r.members = members.filter((m) => m !== member);
        v.memberViews = undefined;
        v.membersStale = true;
        core.pulls.want(v);
      }
      if (member || v.r.preview !== preview || v.r.reaction !== reaction) core.put(v);
      if (core.live.onScreen(id).length > 0) core.note({ type: "amended", id, items: [], again: { from: 1, to: last } });
    }
    core.live.erased(user);
  }

  /**
   * Takes a step before `next` is stored. The progress is stored with the state that reported the erasure, so after a crash
   * either the pass continues or the server reports it again.
   */
  async step(next: Changes): Promise<void> {
    const core = this.#core;
    const { erasing } = core.meta;
    Object.assign(next.messages, this.anonymized(next.messages)); // in place, for the retry of a failed write
    if (!erasing || this.#resting || core.o.hooks?.pause.asleep) return;
    const { users } = erasing;
    const ids = [...core.conversations.values()]
      .filter((v) => v.r.id >= erasing.id && users.some(({ direct }) => covers(v, direct)))
      .map((v) => v.r.id)
      .sort();
    let id = ids.shift();
    let from = id === erasing.id ? erasing.from : 1;
    for (let left = stepMax; id && left > 0;) {
      const page = await core.store.messages(id, from, Number.MAX_SAFE_INTEGER, left);
      const again = { from, to: page.at(-1)?.seq ?? 0 };
      const messages = this.anonymized(page).filter((m, i) => m !== page[i]);
      if (messages.length > 0) {
        await core.store.apply({ ...noChanges(), messages });
        core.note({ type: "amended", id, items: [], again });
      }
      [id, from] = page.length < left ? [ids.shift(), 1] : [id, again.to + 1];
      left -= page.length + readCost;
    }
    if (core.meta.erasing !== erasing) return; // it was restarted
    core.meta.erasing = id ? { users, id, from } : undefined;
    if (next.meta) next.meta.erasing = core.meta.erasing;
    else core.putMeta();
    if (!id) return;
    // Without a timer, a synchronous store would keep the socket and the screen waiting.
    this.#resting = true;
    setTimeout(() => {
      this.#resting = false;
      core.putMeta();
    }, 0);
  }

  /** Returns messages with an empty string for each erased user, as the server has them. The others stay the same objects. */
  anonymized(messages: MessageRecord[], erasing = this.#core.meta.erasing): MessageRecord[] {
    if (!erasing) return messages;
    return messages.map((m) => {
      const { conversation, from, mentions, event, reactions, annotations, summary } = m;
      const shared = this.#core.conversations.get(conversation)?.r.kind !== wire.CONVERSATION_DIRECT;
      const erased = (user?: string) =>
        erasing.users.some((e) => e.user === user && (e.direct === conversation || (shared && m.at <= e.at)));
      const named = [from, mentions, event?.users, reactions?.map((r) => r.users), annotators(annotations), summary?.authors];
      if (!named.flat(2).some(erased)) return m;
      const one = (user: string) => (erased(user) ? "" : user);
      return {
        ...m,
        from: one(from),
        ...(mentions && { mentions: mentions.map(one) }),
        ...(event && { event: { ...event, users: event.users.map(one) } }),
        ...(annotations && { annotations: withUsers(annotations, one) }),
        ...(summary && { summary: { ...summary, authors: summary.authors.map(one) } }),
        ...(reactions && { reactions: reactions.map((r) => ({ ...r, users: r.users.map(one) })) }),
      };
    });
  }
}

const covers = (v: Conv, direct: string): boolean => v.r.id === direct || v.r.kind !== wire.CONVERSATION_DIRECT;
