// Notices a dead connection while a request is unanswered. The Go SDK has the same timeouts, and decision 0103 gives the reasons.
import { now } from "./clock.js";

/** How long the server may be silent before the client probes it, and before it reconnects. */
const probeAfter = 3_000;
const replyTimeout = 7_000;
/** A probe waits behind the requests. After so many bytes, the timeout covers a full frame at 50 kbit/s. */
const largeWrite = 16_384;
const largeWriteTimeout = 13_000;
/** How long a long silence raises the timeout. */
const slownessMemory = 300_000;

/** One serves all sessions of a client. Its timeout grows on a slow link or server, so that neither causes a loop of reconnects. */
export class Watchdog {
  /** Whether a handshake has timed out since the last welcome. */
  slowOpen = false;
  #raised = 0;
  #until = 0;
  #since = 0;
  #written = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;

  get #timeout(): number {
    return now() < this.#until ? this.#raised : replyTimeout;
  }

  /** Whether there was more silence than one frozen server explains. */
  get slow(): boolean {
    return this.#timeout > 2 * replyTimeout;
  }

  /** Starts to time the silence, if it is not timed yet. `bytes` have just been written. */
  watch(bytes: number, probe: () => void, fail: () => void): void {
    this.#written += bytes;
    if (this.#timer) return;
    this.#since = now();
    // With two timers, the probe gets its full time even if the process was suspended before it.
    this.#timer = setTimeout(() => {
      this.#timer = setTimeout(fail, Math.max(this.#timeout, this.#written > largeWrite ? largeWriteTimeout : 0) - probeAfter);
      probe();
    }, probeAfter);
  }

  /** Ends a silence, and raises the timeout to twice its length. `idle` means that no request is left. */
  stop(idle: boolean): void {
    if (idle) this.#written = 0;
    if (!this.#timer) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const needed = 2 * Math.min(now() - this.#since, this.#timeout);
    if (needed <= replyTimeout) return;
    this.#raised = Math.max(this.#timeout, needed);
    this.#until = now() + slownessMemory;
  }
}
