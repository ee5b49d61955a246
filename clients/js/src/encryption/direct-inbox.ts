import { isDirect } from "../ids.js";
import { toHex } from "../wire/bytes.js";
import type * as wire from "../wire/schema.js";
import type { Context } from "./context.js";
import { answerDirectRequest } from "./former-answer.js";
import { readDirectAnswer } from "./former-ask.js";
import { passEvery } from "./resender.js";
import { isPermanent, Refused } from "./server.js";

/** The longest pause between two readings: a note may have failed, or its hint was dropped. */
const pauseMax = 60 * 60_000;

/** DirectInbox reads the direct notes for this device during one session: at its start, and after each hint, import or sync. */
export class DirectInbox {
  readonly #c: Context;
  /** The notes up to this time are done with. */
  #done = 0;
  /** All notes must be read again, because the device can now answer more of them. */
  #fromStart = false;
  #due = false;
  #stopped = false;
  #reading = false;
  /** A reading has begun, but has not asked the server yet. */
  #awaitsSync = false;
  #pause = passEvery;
  #retry: ReturnType<typeof setTimeout> | undefined;

  constructor(context: Context) {
    this.#c = context;
    void context.server.session.ended.then(() => this.stop());
    context.onImported = () => {
      this.#fromStart = true;
      this.wake();
    };
    if (context.rooms.all().length > 0) this.wake();
  }

  /** An election that has dropped pushes, and so caused a sync, may have dropped a hint too. */
  synced(): void {
    if (!this.#awaitsSync && this.#c.rooms.all().length > 0) this.wake();
  }

  /** A layer can be replaced during a session. Its inbox would then delete the answers for rooms that it does not know. */
  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#retry);
  }

  wake(): void {
    this.#due = true;
    if (!this.#reading) void this.#run();
  }

  async #run(): Promise<void> {
    const c = this.#c;
    this.#reading = true;
    while (this.#due && !this.#stopped && c.server.session.open) {
      this.#due = false;
      clearTimeout(this.#retry);
      // A permanent refusal comes from a server without direct notes.
      const finished = await this.#read().catch(isPermanent);
      if (finished) this.#pause = passEvery;
      if (!this.#stopped) this.#retry = setTimeout(() => this.#afterPause(), finished ? pauseMax : this.#pause);
    }
    this.#reading = false;
  }

  /** Only a pause that has run out grows. Otherwise a series of syncs would postpone the next reading by up to an hour. */
  #afterPause(): void {
    this.#pause = Math.min(2 * this.#pause, pauseMax);
    this.wake();
  }

  /** Handles the new notes, and returns false if a request must be looked at again. */
  async #read(): Promise<boolean> {
    const c = this.#c;
    this.#awaitsSync = true;
    await Promise.all([c.synced(), c.identity.ready(), c.keys.published()]).finally(() => (this.#awaitsSync = false));
    if (this.#fromStart) this.#done = 0;
    this.#fromStart = false;
    let finished = true;
    let q = { after: this.#done, delete: [] as number[] };
    for (let more = !!c.account.r.supported; more;) {
      const page = await c.server.ask({ directNotes: q }, "directNotes");
      if ((page.more || page.notes.length > 0) && page.last <= q.after) throw Refused.as("unavailable", "the direct notes do not advance");
      q = { after: Math.max(q.after, page.last), delete: [] };
      for (const note of page.notes) {
        if (note.answer) {
          await this.#handle(note); // if it fails, its later parts must wait too
          q.delete.push(note.at);
        } else if (!(await this.#handle(note).then(() => true, isFinal))) {
          finished = false;
        }
      }
      more = page.more || q.delete.length > 0;
      if (finished && q.delete.length === 0) this.#done = q.after;
    }
    return finished;
  }

  async #handle(note: wire.DirectNote): Promise<void> {
    const c = this.#c;
    const id = toHex(note.conversation);
    const room = c.rooms.all().find((room) => room.id === id);
    if (!room || room.r.gone || isDirect(id)) return;
    await c.rooms.run(room, () => (note.answer ? readDirectAnswer(c, room, note) : answerDirectRequest(c, room, note)));
  }
}

/** The quota ends when the recipient has read earlier answers. */
const isFinal = (e: unknown): boolean => isPermanent(e) && e.error.name !== "over_quota";
