// Messages under a timer are deleted by this device's clock, also offline and without the server's report.
import type { Core } from "../core/core.js";
import type * as wire from "../wire/schema.js";
import type { Room } from "./room.js";
import { endOf, padded, type Vault } from "./vault.js";

const PREFIX = "expiry/";
/** Timers stand still while a device sleeps, so the clock is read at least this often. */
const checkEvery = 30_000;
const batchMax = 500;

/** Returns when a message that was decrypted now expires, in milliseconds since 1970; undefined if it never does. */
export function expiryOf(content: wire.Content, at: number): number | undefined {
  return content.timer > 0 ? Math.floor(Math.min(at / 1000, Date.now())) + content.timer * 1000 : undefined;
}

export function schedule(room: Room, seq: number, expires: number): void {
  room.vault.put(`${PREFIX}${padded(expires)}/${room.id}/${seq}`, {});
  room.vault.onExpiry(expires);
}

/** Takes a message from the core's store and from the app. */
export function hide(core: Core, id: string, seq: number): void {
  const v = core.conversations.get(id);
  if (v) core.amender.hide(v, seq, seq);
}

/** Deletes those messages of a conversation that have expired. */
export type Expire = (id: string, seqs: readonly number[]) => Promise<void>;

/** Expirer follows the stored schedule for as long as the layer is open. */
export class Expirer {
  readonly #vault: Vault;
  readonly #expire: Expire;
  #due = Infinity;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #stopped = false;

  constructor(vault: Vault, expire: Expire) {
    this.#vault = vault;
    this.#expire = expire;
    vault.onExpiry = (at) => this.#wake(at);
    this.#wake(0);
  }

  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
  }

  #wake(at: number): void {
    if (this.#stopped || at >= this.#due) return;
    this.#due = at;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(
      () => {
        this.#due = Infinity;
        this.#run().then(
          (next) => this.#wake(next),
          () => this.#wake(Date.now() + checkEvery),
        );
      },
      Math.min(Math.max(at - Date.now(), 0), checkEvery),
    );
  }

  /** Deletes a batch, and returns when the next message expires. */
  async #run(): Promise<number> {
    const keys: string[] = [];
    const due = new Map<string, number[]>();
    let next = Infinity;
    for await (const [key] of this.#vault.entries(PREFIX, endOf(PREFIX))) {
      const [, at, id = "", seq] = key.split("/");
      if (Number(at) > Date.now() || keys.length === batchMax) {
        next = Number(at);
        break;
      }
      keys.push(key);
      due.set(id, [...(due.get(id) ?? []), Number(seq)]);
    }
    for (const [id, seqs] of due) await this.#expire(id, seqs);
    for (const key of keys) this.#vault.delete(key);
    await this.#vault.flush();
    return next;
  }
}
