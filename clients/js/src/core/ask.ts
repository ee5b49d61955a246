import { ParleyError } from "../errors.js";
import { isRetry, refusal, UNAVAILABLE } from "../views.js";
import { fromHex, toHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import type * as wire from "../wire/schema.js";
import { backoff, now } from "./clock.js";
import type { Core } from "./core.js";

/** How many calls may wait for their answer. */
const callsMax = 1_000;
/** How long a call waits for a connection, and how long it is tried in all. */
export const onlineWait = 10_000;
const callWait = 30_000;

/** Asks the server what an app wants to know or to have done. */
export class Asker {
  #running = 0;
  /** The last unfinished call of `inTurn` for each key. */
  readonly #turns = new Map<string, Promise<unknown>>();
  #inTurn = 0;

  protected readonly core: Core;

  constructor(core: Core) {
    this.core = core;
  }

  /** Runs a call once the earlier ones with its key have ended. Otherwise a retry could undo a later call. */
  async inTurn(key: string, call: () => Promise<unknown>): Promise<void> {
    if (this.#inTurn >= callsMax) throw new ParleyError("overloaded", "too many pending calls");
    this.#inTurn++;
    const turn = this.#turns.get(key)?.then(call, call) ?? call();
    this.#turns.set(key, turn);
    try {
      await turn;
    } finally {
      this.#inTurn--;
      if (this.#turns.get(key) === turn) this.#turns.delete(key);
    }
  }

  /** Waits for the attempt to connect that is in progress, and returns whether a call should use stored data instead. */
  async unreachable(): Promise<boolean> {
    const session = await this.core.online(onlineWait, false).catch(() => undefined);
    this.core.usable();
    return !session;
  }

  /** Reads a message's amendments from the server, and resolves once the app has them. */
  protected async readAmendments(id: string, seq: number): Promise<void> {
    const { core } = this;
    const v = core.conversations.get(id);
    if (!v) return;
    const { r } = v;
    const { amended } = r;
    const m = await this.ask({ amendments: { conversation: fromHex(id), from: seq, to: seq } }, true);
    if (m.amendments && core.conversations.get(id)?.r === r) {
      core.amender.takeOver(v, m.amendments);
      if (r.threaded) v.asOf(amended); // a reply may have overtaken the summary
      core.pulls.want(v);
    }
    await core.committed();
  }

  /** Brings a message up to date, because its push may come later, or in a channel never. After a failure it stays as it is. */
  async refresh(id: string, seq: number): Promise<void> {
    await this.readAmendments(id, seq).catch(() => {});
  }

  /**
   * Asks the server and waits for the answer, for a while also for a connection. What
   * is refused for now is asked again. `repeat` says that asking twice does no harm:
   * then a lost answer is asked for again, and is else "interrupted".
   */
  async ask(request: Init<wire.Request>, repeat: boolean): Promise<wire.ServerMessage> {
    if (this.#running >= callsMax) throw new ParleyError("overloaded", "too many pending calls");
    this.#running++;
    try {
      const deadline = now() + callWait;
      // A restored server gives the sequences that it has lost to other messages.
      const incarnation = (request.edit ?? request.react ?? request.annotate ?? request.followThread ?? request.delete ?? request.report ?? request.call) && this.core.meta.incarnation;
      for (let attempt = 0; ; attempt++) {
        const s = await this.core.online(Math.min(onlineWait, deadline - now()));
        if (!s.open) continue; // just now: it was not asked
        if (incarnation && incarnation !== this.core.meta.incarnation) throw new ParleyError("restored", "the server was restored");
        const m = await new Promise<wire.ServerMessage | undefined>((resolve) => s.ask(request, resolve));
        this.core.usable();
        if (!m) {
          if (!repeat) throw new ParleyError("interrupted", "connection closed; result unknown");
          continue;
        }
        if (!m.error) return m;
        const { conversation } = Object.values(request)[0] as { conversation?: Uint8Array };
        if (conversation) this.core.inbox.refused(toHex(conversation), m.error);
        if (!repeat && m.error.code === UNAVAILABLE) throw new ParleyError("interrupted", "server unavailable; result unknown", { cause: refusal(m.error) });
        const pause = Math.max(backoff(attempt), m.error.retryAfterMs);
        if (!isRetry(m.error.code) || request.call || now() + pause > deadline) throw refusal(m.error);
        await new Promise((resolve) => setTimeout(resolve, pause));
      }
    } finally {
      this.#running--;
    }
  }
}
