import type { ConversationId, Message, UserId } from "../api.js";
import type { CurrentCall, EndedCall } from "../call-api.js";
import { ParleyError } from "../index.js";
import { CALL_ACTION_CHECK, CALL_ACTION_JOIN, CALL_ACTION_LEAVE, CALL_ACTION_START } from "../wire/schema.js";
import { busyEvery, isOpen, isTransient, type Reply, type Signals } from "./signals.js";

/** Participants take turns at starting a successor, this many milliseconds apart, because each that loses the race leaves a message. */
const turnLength = 1_000;
const turnsMax = 6;
/** How long the server waits for a successor, in milliseconds. */
const successorWait = 15_000;

/** Participation is this client's part in one call and its successors. Its steps run one at a time. */
export class Participation {
  /** Undefined once it is over. */
  current: CurrentCall | undefined;
  ended: EndedCall | undefined;
  /** The call in which the server counts this device, or 0. */
  #entered = 0;
  #users: readonly UserId[] = [];
  #busyTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly signals: Signals,
    readonly id: ConversationId,
    video: boolean,
    /** The last step. At first it is the end of the previous participation, whose `leave` must not hit this one. */
    private steps: Promise<void>,
    private readonly changed: () => void,
    /** Runs when the server has let the device in, before `current` shows that. */
    private readonly admitted: () => void,
  ) {
    this.current = { conversation: id, seq: 0, video, answered: false };
  }

  /** The first request keeps a call that would be refused from leaving a message. */
  start(): Promise<void> {
    return this.#step(async ({ video }) => {
      if (!this.signals.client.supports("calls")) throw new ParleyError("unsupported", "the server does not offer calls");
      const open = await this.#findOpen();
      await (open ? this.#joinOrMove(open) : this.#create(video, 0));
    });
  }

  join(seq: number | undefined): Promise<void> {
    return this.#step(async () => {
      if (!seq) throw new ParleyError("too_late", "the conversation has no open call");
      await this.#joinOrMove(seq);
    });
  }

  /** Ends it at once, and notifies the server after the step that is running. */
  leave(locally = false): Promise<void> {
    this.#end(undefined);
    this.steps = this.steps.then(async () => {
      const seq = this.#entered;
      this.#entered = 0;
      if (seq && !locally) await this.signals.ask(this.id, seq, CALL_ACTION_LEAVE).catch(() => {}); // the server also sees the room empty
    });
    return this.steps;
  }

  /** A slow device gets a withdrawn card already deleted, and recognises it by its place beside the call. */
  arrived({ seq, own, deleted, moderated }: Message): void {
    if (!deleted || moderated || own) return;
    void this.steps.then(() => (this.#entered && Math.abs(seq - this.#entered) === 1 ? this.signals.hide(this.id, seq) : undefined));
  }

  amended({ seq, call, deleted }: Message): void {
    if (deleted) void this.signals.markRead(this.id, this.#entered); // a spare card before the call may have kept it unread
    if (!call) return;
    // The end does not wait for a step, whose request may be slow.
    if (seq === this.current?.seq && call.status !== "moved") this.#report(call);
    void this.#step(async (current) => {
      if (seq !== current.seq) return;
      this.#users = call.users;
      if (call.status !== "moved") this.#report(call);
    });
  }

  /**
   * Asks what has become of the call: if the conversation no longer lists it, after a new connection to the server,
   * or after the media has disconnected. Only in the last case does the call depend on the reply.
   */
  review(after: "change" | "connection" | "disconnect"): Promise<void> {
    const lost = after === "disconnect" ? this.current?.access : undefined;
    return this.#step(async ({ seq, access, answered, video }) => {
      if (after === "change" && this.signals.client.conversation(this.id)?.call === seq) return;
      const renew = !!lost && lost === access;
      const reply = await this.signals.ask(this.id, seq, CALL_ACTION_CHECK).catch((e: unknown) => {
        if (renew || !isTransient(e)) throw e;
      });
      if (!reply || !this.current) return;
      if (reply.status === "moved" && (answered || reply.duration !== undefined)) return this.#move(seq, video);
      this.#report(reply);
      if (renew) await this.#joinOrMove(seq);
    }).catch(() => {});
  }

  /** A step that fails ends the participation. */
  #step(run: (current: CurrentCall) => Promise<void>): Promise<void> {
    const step = this.steps.then(() => this.current && run(this.current));
    this.steps = step.catch(({ code, message }: ParleyError) => {
      if (!this.current) return;
      this.#end({ conversation: this.id, status: "ended", error: { code, message } });
      void this.leave();
    });
    return step;
  }

  async #create(video: boolean, follows: number): Promise<void> {
    const { signals, id } = this;
    if (!this.current) return;
    const own = await signals.sendCard(id, video, follows);
    let reply: Reply | undefined;
    try {
      if (!this.current) return;
      reply = await signals.ask(id, own, CALL_ACTION_START, { video, follows });
    } finally {
      if (reply?.seq !== own) void signals.withdraw(id, own);
      // The call may ring although the reply was lost, and such a server refuses to end it by a deletion.
      if (!reply && signals.client.connection.cannotDelete) this.#entered = own;
    }
    this.#entered = reply.seq;
    // An earlier card has a key that the removed member knows.
    if (reply.seq <= follows) throw new ParleyError("too_late", "the call has ended");
    this.#enter(reply, await signals.readCard(id, reply.seq));
  }

  /** Returns the open call, or 0 if a new one can start. It waits for the successor of one that moves. */
  async #findOpen(keyless = false): Promise<number> {
    for (let waited = 0; this.current; waited += turnLength) {
      const known = this.#listed();
      const { seq, moving } = await this.signals.ask(this.id, 0, CALL_ACTION_CHECK, { keyless: keyless && waited === 0 });
      if (!moving) return seq;
      if (waited > 2 * successorWait) throw new ParleyError("too_late", "the call has not continued");
      await this.signals.waitFor(this.id, turnLength, () => this.#listed() > known);
    }
    return 0;
  }

  #listed(): number {
    return this.signals.client.conversation(this.id)?.call ?? 0;
  }

  /** Joins a call, or its successor if it has just moved. A device that cannot decrypt the card has the call move. */
  async #joinOrMove(seq: number): Promise<void> {
    try {
      await this.#join(seq);
    } catch (e) {
      const { code } = e as ParleyError;
      const next = code === "encrypted" || code === "too_late" ? await this.#findOpen(code === "encrypted").catch(() => 0) : 0;
      if (next <= seq || !(await this.#continues(next, seq))) throw e;
      await this.#join(next);
    }
  }

  /** Reports whether a call is a successor of another. The user has not answered any other. */
  async #continues(next: number, from: number): Promise<boolean> {
    const { follows = 0 } = await this.signals.ask(this.id, next, CALL_ACTION_CHECK);
    return follows >= from;
  }

  /** While a direct call rings, it asks whether the other user is in another call. */
  #watchBusy(): void {
    clearTimeout(this.#busyTimer);
    const call = this.current;
    if (!call?.access || call.answered || this.signals.client.conversation(this.id)?.kind !== "direct") return;
    const ask = async () => {
      const reply = await this.signals.ask(this.id, call.seq, CALL_ACTION_CHECK).catch(() => undefined);
      if (this.current !== call) return;
      if (reply && reply.busy !== !!call.busy) this.#set({ ...call, busy: reply.busy });
      else this.#watchBusy();
    };
    this.#busyTimer = setTimeout(() => void ask(), busyEvery);
  }

  async #join(seq: number): Promise<void> {
    const card = this.current && (await this.signals.readCard(this.id, seq));
    if (!card || !this.current) return;
    const reply = await this.signals.ask(this.id, seq, CALL_ACTION_JOIN);
    this.#entered = seq;
    this.#enter(reply, card);
  }

  #enter({ seq, url, token, video, status }: Reply, { message, key }: { message: Message; key?: string }): void {
    if (this.current) this.admitted();
    if (!this.current) return;
    this.#users = message.call?.users ?? [];
    void this.signals.markRead(this.id, seq);
    this.#set({ conversation: this.id, seq, video, answered: status === "active", access: { url, token, ...(key && { key }) } });
  }

  async #move(from: number, video: boolean): Promise<void> {
    const { signals, id } = this;
    this.#entered = 0;
    this.#set({ conversation: id, seq: from, video, answered: true });
    const place = this.#users.indexOf(signals.client.user);
    const queued = signals.client.drafts(id).some((d) => d.status === "queued"); // the card would wait behind it
    const turn = place >= 0 && place < turnsMax && !queued ? place : turnsMax * (1 + Math.random());
    const successor = (ms: number) => signals.waitFor(id, ms, () => this.#listed() > from);
    if (!(await successor(turn * turnLength))) {
      try {
        return await this.#create(video, from);
      } catch (e) {
        const othersMay = ["slow_mode", "not_allowed", "rejected"].includes((e as ParleyError).code);
        if (!(await successor(othersMay ? successorWait : 0))) throw e;
      }
    }
    const next = this.#listed();
    if (await this.#continues(next, from)) await this.#joinOrMove(next);
    else this.#report({ status: "ended" });
  }

  #report({ status }: Pick<Reply, "status">): void {
    if (!isOpen({ status })) {
      this.#entered = 0;
      this.#end({ conversation: this.id, status });
    } else if (status === "active" && this.current?.answered === false) {
      this.#set({ ...this.current, answered: true, ...(this.current.busy && { busy: false }) });
    }
  }

  #end(ended: EndedCall | undefined): void {
    if (!this.current) return;
    this.ended = ended;
    this.#set(undefined);
  }

  #set(current: CurrentCall | undefined): void {
    this.current = current;
    this.#watchBusy();
    this.changed();
  }
}
