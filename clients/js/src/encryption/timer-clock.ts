import { now, type ServerClock } from "../core/clock.js";

/** How far the server's clock may go back before that counts as a change. Shards differ a little. */
const slack = 60_000;

/** What a store keeps of the clock. */
export interface TimerClockRecord {
  readonly time: number;
  readonly lead: number;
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

  constructor(server: ServerClock) {
    this.#server = server;
  }

  /** Continues from a record. Nobody knows how long the client did not run. */
  load({ time, lead }: TimerClockRecord): void {
    [this.#base, this.#lead] = [time - now(), lead];
  }

  get record(): TimerClockRecord {
    return { time: this.certain, lead: this.#lead };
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

  /** Takes the server's time from a reply that took `delay` milliseconds. Returns whether either clock has jumped. */
  heard(serverTime: number, delay: number): boolean {
    const behind = this.certain - this.of(serverTime);
    if (behind < 0) this.#base -= behind;
    else if (behind > delay + slack) this.#lead += behind;
    return Math.abs(behind) > slack;
  }
}
