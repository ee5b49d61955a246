import type { MessageRecord } from "../store.js";
import * as wire from "../wire/schema.js";
import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";

/** Up to this size, all members of a group follow each thread. */
const smallGroupMax = 8;

/** Decides, as the server does, whether a message that arrives between two states is meant for the user. `Conv.waiting` has the sums. */
export class Waiting {
  readonly #core: Core;
  #blocked: Set<string | undefined> | undefined;

  constructor(core: Core) {
    this.#core = core;
  }

  #blocks(user: string): boolean {
    this.#blocked ??= new Set([...this.#core.conversations.values()].filter((v) => v.r.blocked).map((v) => v.r.members[0]?.user));
    return user !== "" && this.#blocked.has(user);
  }

  /** Returns what a message adds to the timeline's counts, or with a sign of -1 what its deletion does. States count the threads. */
  shareOf({ r }: Conv, m: MessageRecord, sign: number): { mentions: number; unreadBlocked: number } {
    const { inbox, meta } = this.#core;
    const { counts, own } = inbox.tallyOf(m, 0);
    const blocked = this.#blocks(m.from);
    const follower = r.kind === wire.CONVERSATION_CHANNEL && r.role === wire.ROLE_MEMBER;
    const mentioned = !follower && !own && !blocked && (m.mentionsEveryone || m.mentions?.includes(meta.user));
    return { mentions: mentioned && counts ? sign : 0, unreadBlocked: counts && blocked ? sign : 0 };
  }

  /** Whether a reply makes all members of a group follow its thread. Only the server knows who has unfollowed it instead. */
  allFollow({ r }: Conv): boolean {
    return r.kind === wire.CONVERSATION_GROUP && (r.size <= smallGroupMax || !!r.controls?.followThreads);
  }

  /** A block changes the counts of groups and the right to leave them, but not their versions, so the server pushes no state. */
  blocksChanged(): void {
    const { conversations, inbox, session } = this.#core;
    this.#blocked = undefined;
    for (const v of conversations.values()) {
      if (session?.seen?.has(v.r.id)) continue; // the running sync has brought its state
      const { kind, left, last, read, threaded, threads, controls } = v.r;
      const affected = last > read || threaded || threads?.length || controls?.permissions.leave;
      if (affected && kind !== wire.CONVERSATION_DIRECT && !left) inbox.askState(v);
    }
  }
}
