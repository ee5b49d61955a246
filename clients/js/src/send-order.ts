import { ParleyError } from "./errors.js";

/** As many as the outbox holds. */
const waitingMax = 10_000;

/** Keeps a tab's messages in the order of its calls, although some must look something up before they can enter the outbox. */
export class SendOrder {
  /** For each conversation with waiting calls: resolves once the last of them has been handed to the outbox, or has failed. */
  readonly #tails = new Map<string, Promise<unknown>>();
  #waiting = 0;

  /** Calls `enter` with a message once that is ready and the earlier ones have entered. Without anything to wait for, that is at once. */
  async add<M, T>(id: string, message: M | Promise<M>, enter: (message: M) => Promise<T>): Promise<T> {
    const earlier = this.#tails.get(id);
    if (!earlier && !(message instanceof Promise)) return enter(message);
    const turn = Promise.allSettled([earlier, message]);
    if (this.#waiting >= waitingMax) throw new ParleyError("outbox_full", `outbox is full (${waitingMax} waiting messages)`);
    // The result is wrapped, so that the next message does not wait until this one is stored.
    const entered = turn.then(async () => ({ result: enter(await message) }));
    this.#tails.set(id, entered);
    this.#waiting++;
    try {
      return (await entered).result;
    } finally {
      this.#waiting--;
      if (this.#tails.get(id) === entered) this.#tails.delete(id);
    }
  }
}
