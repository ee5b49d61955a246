import type { StreamedReply } from "./api.js";
import type { Link } from "./core/calls.js";
import { pause } from "./core/clock.js";
import { ParleyError } from "./errors.js";
import type { ExtrasRecord } from "./store.js";
import { randomHex, utf8, wellFormed } from "./wire/bytes.js";
import * as wire from "./wire/schema.js";

/** The pause after each append, in which small parts are combined. */
const appendEvery = 50;
/** How often an idle writer tells the server that it is alive, and learns of a stop. */
const keepAlive = 2_000;
/** How long a client that closes waits for the end of its replies. */
const closeWait = 3_000;

/** Writes one streamed reply. It holds the whole text, because a new leader of the server needs it again. */
export class Writer implements StreamedReply {
  readonly #abort = new AbortController();
  readonly signal = this.#abort.signal;
  readonly seq: Promise<number>;
  /** Resolves when it no longer appends. */
  readonly done: Promise<void>;
  text = "";

  #size = 0;
  #finishing = false;
  #failed = false;
  #wake = () => {};
  /** Of the ordinary message that is sent if the reply cannot be streamed. */
  readonly #draft = randomHex(16);
  readonly #link: Link;
  readonly #id: string;
  #extras: ExtrasRecord = {};
  readonly #bodyMax: number;

  /** `inTurn` starts the reply after the conversation's earlier messages. */
  constructor(link: Link, id: string, bodyMax: number, inTurn: (start: (extras: ExtrasRecord) => Promise<number>) => Promise<number>) {
    [this.#link, this.#id, this.#bodyMax] = [link, id, bodyMax];
    this.seq = inTurn((extras) => {
      this.#extras = extras;
      return link.call("startReply", randomHex(16), id, extras);
    });
    this.done = this.seq.then((seq) => (seq ? this.#run(seq) : undefined)).catch((e: unknown) => this.#abort.abort(e));
  }

  append(text: string): void {
    const size = this.#size + utf8(text).length;
    if (this.#finishing) throw new ParleyError("too_late", "the reply is finished");
    if (size > this.#bodyMax) throw new ParleyError("too_large", `reply too large (${size} bytes)`);
    this.#size = size;
    this.text += text;
    this.#wake();
  }

  async #run(seq: number): Promise<void> {
    let [sent, offset] = [0, 0]; // what the server has, in code units and in bytes
    while (!this.#finishing) {
      const { length } = this.text;
      const part = wellFormed(this.text.slice(sent).replace(/[\ud800-\udbff]$/, "")); // the other half follows
      try {
        if (await this.#link.call("appendText", this.#id, seq, offset, part)) this.#abort.abort();
        sent += part.length;
        offset += utf8(part).length;
      } catch (e) {
        const { code } = e as ParleyError;
        // If encryption was turned on, the text is left to finish.
        if (this.#finishing || code === "encrypted") return;
        if (code === "wrong_offset") sent = offset = 0;
        else if (!["network", "interrupted", "overloaded", "unavailable", "stopping"].includes(code)) throw e;
      }
      await pause(appendEvery);
      if (this.text.length === length && sent >= length - 1 && !this.#finishing) await pause(keepAlive, (over) => (this.#wake = over));
    }
  }

  /** Fails the reply of a client that closes, unless its writer is ending it. */
  abandon(): Promise<void> {
    const end = async () => {
      const seq = await this.seq;
      if (seq && !this.#finishing) await this.#link.call("finishText", this.#id, seq, wellFormed(this.text), true);
    };
    return pause(closeWait, (over) => void end().then(over, over));
  }

  async fail(): Promise<void> {
    this.#failed = true;
    this.#finishing = true;
    this.#wake();
    const seq = await this.seq;
    try {
      if (seq) await this.#link.call("finishText", this.#id, seq, wellFormed(this.text), true);
    } catch (e) {
      if (!["too_late", "encrypted"].includes((e as ParleyError).code)) throw e; // in both cases the server ends the reply
    }
  }

  async finish(text = this.text): Promise<void> {
    if (this.#failed) return this.fail(); // as in a finally block
    this.#finishing = true;
    this.#wake();
    text = wellFormed(text);
    const [link, id, seq] = [this.#link, this.#id, await this.seq];
    try {
      if (seq) return await link.call("finishText", id, seq, text);
    } catch (e) {
      if ((e as ParleyError).code !== "encrypted") throw e;
    }
    await link.call("send", this.#draft, id, wire.KIND_TEXT, text, undefined, this.#extras);
  }
}
