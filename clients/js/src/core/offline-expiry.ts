import * as ranges from "../ranges.js";
import { fromHex } from "../wire/bytes.js";
import { EVENT_TIMER } from "../wire/schema.js";
import { Asker } from "./ask.js";
import { messageOf, type Conv } from "./conversation.js";
import { pageMax } from "./pull.js";

/** A shorter loss of the connection reads no messages. */
const firstCheck = 1_000;
/** Timers can stand still while a device sleeps, so the clock is read this often. */
const checkEvery = 30_000;
const readMax = 1_000;

/** Messages with the times at which they expire, in milliseconds since 1970. */
type Schedule = { readonly seq: number; readonly expires: number }[];

/**
 * Removes plain messages whose timer ends while there is no connection. The device's clock can be wrong, and the device can
 * lack a change of the timer. So the next session asks the server about each of them, and brings back those that still exist.
 */
export class OfflineExpiry extends Asker {
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** Valid until the next session. */
  #schedules = new Map<Conv, Schedule>();

  /** Starts checking, until there is a session. */
  start(): void {
    this.#schedules = new Map();
    this.#checkIn(firstCheck);
  }

  close(): void {
    clearTimeout(this.#timer);
  }

  /** Removes messages until the next session has asked the server about them. */
  lapse(v: Conv, from: number, to: number): void {
    v.r.lapsed = [Math.min(v.r.lapsed?.[0] ?? from, from), Math.max(v.r.lapsed?.[1] ?? to, to)];
    this.core.amender.remove(v, from, to);
  }

  #checkIn(ms: number): void {
    const { core } = this;
    const timed = [...core.conversations.values()].filter(({ r }) => r.timer || r.hadTimer);
    clearTimeout(this.#timer);
    if (core.stopped || timed.length === 0) return;
    this.#timer = setTimeout(() => void this.#check(timed).catch((e: unknown) => core.storeBroke(e)), ms);
  }

  async #check(conversations: readonly Conv[]): Promise<void> {
    const schedules = this.#schedules;
    for (const v of conversations) {
      if (this.core.session) return;
      const schedule = schedules.get(v) ?? (await this.#scheduleOf(v));
      if (this.core.session || schedules !== this.#schedules) return;
      const time = this.core.clock.now();
      const due: [number, number][] = [];
      for (const { seq } of schedule.filter(({ expires }) => expires <= time)) {
        const last = due.at(-1);
        if (last?.[1] === seq - 1) last[1] = seq;
        else due.push([seq, seq]);
      }
      for (const [from, to] of due) this.lapse(v, from, to);
      const rest = schedule.filter(({ expires }) => expires > time);
      schedules.set(v, rest);
    }
    this.#checkIn(checkEvery);
  }

  /** A message has the timer of the last change before it. If no change follows it, that is the conversation's current timer. */
  async #scheduleOf({ r }: Conv): Promise<Schedule> {
    await this.core.settled();
    const schedule: Schedule = [];
    for (const [from, to] of r.held) {
      const messages: { seq: number; at: number; timer: number | undefined }[] = [];
      let timer: number | undefined;
      for (let next = from; next <= to;) {
        this.core.usable();
        const page = await this.core.messages(r.id, next, to, readMax);
        for (const { seq, at, event, deleted } of page) {
          if (event?.type === EVENT_TIMER) timer = event.timer ?? 0;
          // The encryption layer expires its own messages.
          if (!event && !deleted && seq < (r.encryptedSince || Infinity)) messages.push({ seq, at, timer });
        }
        next = (page[readMax - 1]?.seq ?? to) + 1;
      }
      const current = timer === undefined && to === r.last ? r.timer : undefined;
      for (const { seq, at, timer: seconds = current } of messages)
        if (seconds) schedule.push({ seq, expires: at / 1000 + seconds * 1000 });
    }
    return schedule;
  }

  /** Reads the removed messages from the server. After a failure, the next sync continues. */
  async confirm(): Promise<void> {
    this.#schedules.clear();
    for (const v of this.core.conversations.values()) if (v.r.lapsed) await this.#confirm(v).catch(() => {});
  }

  async #confirm(v: Conv): Promise<void> {
    const { core } = this;
    const { r } = v;
    while (r.lapsed && core.session) {
      const { lapsed, amended } = r;
      const [from, to] = lapsed;
      const { page } = await this.ask({ history: { conversation: fromHex(r.id), from, to, limit: pageMax } }, true);
      if (!page || core.conversations.get(r.id)?.r !== r || r.lapsed !== lapsed) return;
      const existing = page.items.flatMap(({ message }) => (message && !ranges.run(r.hidden, message.seq) ? message : []));
      for (const w of existing) v.remember(messageOf(r.id, w));
      core.amender.replace(v, existing, amended);
      core.inbox.takePage(v, page, amended);
      r.lapsed = page.to >= from && page.to < to ? [page.to + 1, to] : undefined;
    }
  }
}
