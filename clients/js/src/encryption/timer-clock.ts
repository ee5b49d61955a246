import { now, type ServerClock } from "../core/clock.js";

/** How far the server's clock may go back before that counts as a change. Shards differ a little. */
const slack = 60_000;
/** A message may be dated this far after the clock without notice. */
const aheadMin = 1_000;
/** Limits a postponement to 100 years, so that an extreme date cannot make it overflow. */
const aheadMax = 100 * 365 * 86_400_000;

/** What a store keeps of the clock. */
export interface TimerClockRecord {
  readonly time: number;
  readonly lead: number;
  readonly skipped?: number;
}

/** The timer of a message, by the `TimerClock`. */
export interface Timer {
  /** Its earliest end. */
  readonly expires?: number | undefined;
  /**
   * Of a message that was dated after the clock when it was decrypted: by how much, and what the clock had skipped until then.
   * The clock may skip to that date later, and doing so must not use up the timer.
   */
  readonly ahead?: { readonly by: number; readonly skipped: number } | undefined;
}

/**
 * The time by which messages expire, in milliseconds. It is the server's, except that it never goes back or stands still while the
 * client runs, so a server cannot keep a message alive.
 */
export class TimerClock {
  readonly #server: ServerClock;
  /** `certain` minus the monotonic clock. */
  #base = -now();
  /** How far the server's clock has gone back in all. */
  #lead = 0;
  /** The sum of its jumps forward. */
  #skipped = 0;
  /** The server's last step back, until it is undone. */
  #back = 0;

  constructor(server: ServerClock) {
    this.#server = server;
  }

  /** Continues from a record. Nobody knows how long the client did not run. */
  load({ time, lead, skipped = 0 }: TimerClockRecord): void {
    [this.#base, this.#lead, this.#skipped] = [time - now(), lead, skipped];
  }

  get record(): TimerClockRecord {
    return { time: this.certain, lead: this.#lead, skipped: this.#skipped };
  }

  /** The earliest that it can be: the server's last report, and the running time since. Plaintext is deleted only by this. */
  get certain(): number {
    return this.#base + now();
  }

  /** The time if the device's clock has not been set since the last connection. */
  get likely(): number {
    return Math.max(this.certain, this.of(this.#server.now()));
  }

  /** Converts a time of the server's clock. */
  of(serverTime: number): number {
    return serverTime + this.#lead;
  }

  /** Starts the timer of a message that is dated `serverTime`, and was decrypted now. */
  start(serverTime: number, period: number): Timer {
    const { certain, likely } = this;
    const by = Math.min(this.of(serverTime) - likely, aheadMax);
    const expires = Math.floor(likely + Math.min(by, 0)) + period;
    return by > aheadMin ? { expires, ahead: { by, skipped: this.#skipped + likely - certain } } : { expires };
  }

  /** Returns when a timer ends, or Infinity without one. A jump of the clock can postpone an end that has not come. */
  endOf({ expires, ahead }: Timer): number {
    if (!expires) return Infinity;
    return ahead ? expires + Math.floor(Math.min(ahead.by, Math.max(this.#skipped - ahead.skipped, 0))) : expires;
  }

  /** Takes the server's time from a reply that took `delay` milliseconds. Returns whether either clock has jumped. */
  heard(serverTime: number, delay: number): boolean {
    const behind = this.certain - this.of(serverTime);
    if (behind > delay + slack) {
      this.#lead += behind;
      this.#back = behind;
    } else if (behind + this.#back <= delay + slack) {
      // Shards accept a jump at different moments, so their reports alternate. The jump must count only once.
      this.#lead -= this.#back;
      this.#back = 0;
    }
    const skip = Math.max(this.of(serverTime) - this.certain, 0);
    this.#base += skip;
    this.#skipped += skip;
    return Math.abs(behind) > slack;
  }
}
