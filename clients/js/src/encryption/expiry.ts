// Messages under a timer are deleted also offline, and without the server's report. The device's clock can only hide them.
import type { Core } from "../core/core.js";
import type * as wire from "../wire/schema.js";
import type { Room } from "./room.js";
import type { Timer } from "./timer-clock.js";
import { endOf, padded, type Vault } from "./vault.js";

const PREFIX = "expiry/";
/** Timers stand still while a device sleeps, so the clock is read at least this often. */
const checkEvery = 30_000;
const batchMax = 500;

/** Returns the timer of a message that was decrypted now; undefined if it has none. */
export function timerOf({ vault: { clock } }: Room, content: wire.Content, at: number): Timer | undefined {
  return content.timer > 0 ? clock.start(at / 1000, content.timer * 1000) : undefined;
}

export function schedule(room: Room, seq: number, timer: Timer): void {
  const expires = room.vault.clock.endOf(timer);
  room.vault.put(`${PREFIX}${padded(expires)}/${room.id}/${seq}`, {});
  room.vault.saveClock();
  room.vault.onExpiry(expires);
}

/** Takes a message from the core's store and from the app. */
export function hide(core: Core, id: string, seq: number): void {
  const v = core.conversations.get(id);
  if (v) core.amender.hide(v, seq, seq);
}

/** Deletes those messages of a conversation that have expired, and schedules those whose end was postponed. */
export type Expire = (id: string, seqs: readonly number[]) => Promise<void>;

/** Expirer follows the stored schedule for as long as the layer is open. */
export class Expirer {
  readonly #core: Core;
  readonly #vault: Vault;
  readonly #expire: Expire;
  #due = Infinity;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #stopped = false;
  /** The messages that expire up to this time have been hidden since the last session. */
  #lapsedTo = 0;

  constructor(core: Core, vault: Vault, expire: Expire) {
    this.#core = core;
    this.#vault = vault;
    this.#expire = expire;
    vault.onExpiry = (at) => this.#wake(at);
    vault.onClock = (jumped) => {
      this.#lapsedTo = 0;
      if (jumped) this.#flushClock();
      if (this.#due <= vault.clock.certain) this.#wake(0);
    };
    this.#wake(0);
  }

  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
  }

  #flushClock(): void {
    this.#vault.saveClock();
    this.#vault.flush().catch(() => {}); // the vault reports it
  }

  #wake(at: number): void {
    if (this.#stopped || at >= this.#due) return;
    const { certain, likely } = this.#vault.clock;
    const wait = at - (at > likely ? likely : certain);
    this.#due = at;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(
      () => {
        this.#due = Infinity;
        this.#run().then(
          (next) => this.#wake(next),
          () => this.#wake(this.#vault.clock.likely + checkEvery),
        );
      },
      Math.min(Math.max(wait, 0), checkEvery),
    );
  }

  /** Deletes a batch, and returns when the next message expires. */
  async #run(): Promise<number> {
    const keys: string[] = [];
    const due = new Map<string, number[]>();
    const core = this.#core;
    const { certain, likely } = this.#vault.clock;
    let next = Infinity;
    for await (const [key] of this.#vault.entries(PREFIX, endOf(PREFIX))) {
      const [, at, id = "", seq] = key.split("/");
      if (Number(at) <= certain && keys.length < batchMax) {
        keys.push(key);
        due.set(id, [...(due.get(id) ?? []), Number(seq)]);
        continue;
      }
      next = Math.min(next, Number(at));
      if (Number(at) <= certain || Number(at) > likely || core.session) break;
      const v = core.conversations.get(id);
      if (v && Number(at) > this.#lapsedTo) core.expiry.lapse(v, Number(seq), Number(seq));
    }
    if (next > certain && next < Infinity) {
      if (!core.session) this.#lapsedTo = Math.max(this.#lapsedTo, likely);
      this.#vault.saveClock(); // so that the running time adds up over restarts
    }
    for (const [id, seqs] of due) await this.#expire(id, seqs);
    for (const key of keys) this.#vault.delete(key);
    await this.#vault.flush();
    return next;
  }
}
