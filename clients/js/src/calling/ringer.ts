import type { ConversationId, Message } from "../api.js";
import type { IncomingCall } from "../call-api.js";
import { CALL_ACTION_CHECK } from "../wire/schema.js";
import { busyEvery, isOpen, type Signals } from "./signals.js";

/** No server can make a device ring for longer, in milliseconds. */
const ringMax = 60_000;

/** The open call of a conversation. */
interface Open {
  readonly seq: number;
  /** Set once it must not ring any more. */
  silenced?: boolean;
  /** The user's permissions and mute at the last review. */
  terms?: string | undefined;
  ringing?: IncomingCall | undefined;
  check?: Promise<void> | undefined;
  timer?: ReturnType<typeof setTimeout>;
  busyTimer?: ReturnType<typeof setInterval>;
}

/** Ringer decides for which of the open calls this device rings. */
export class Ringer {
  readonly #open = new Map<ConversationId, Open>();

  constructor(
    private readonly signals: Signals,
    private readonly changed: () => void,
    private readonly inCall: () => boolean,
  ) {}

  get incoming(): IncomingCall[] {
    return [...this.#open.values()].flatMap((open) => open.ringing ?? []);
  }

  /** Takes note of a conversation's open call. With `again`, it also asks about a known one, whose news the device may have missed. */
  review(id: ConversationId, again = false): void {
    const { client } = this.signals;
    const c = client.conversation(id);
    const seq = client.connection.status === "stopped" ? undefined : c?.call;
    const known = this.#open.get(id)?.seq === seq;
    if (!known) {
      this.silence(id);
      if (seq) this.#open.set(id, { seq });
      else this.#open.delete(id);
    }
    const open = this.#open.get(id);
    const terms = open && JSON.stringify([c?.may, c?.mutedUntil]);
    if (!open || (open.terms === terms && !again)) return;
    open.terms = terms;
    open.check = this.#check(id, open);
  }

  /** Asks again about each call that may ring. */
  reviewAll(): void {
    for (const id of [...this.#open.keys()]) this.review(id, true);
  }

  /** The user may have answered on another device, or the card may have become readable. */
  amended({ conversation: id, seq, call }: Message): void {
    const open = this.#open.get(id);
    if (open?.seq !== seq || !call) return;
    if (call.joined || call.declined || !isOpen(call)) this.silence(id);
    else if (!open.ringing) open.check = open.check?.then(() => (open.ringing ? undefined : this.#check(id, open)));
  }

  silence(id: ConversationId): void {
    const open = this.#open.get(id);
    if (!open) return;
    clearTimeout(open.timer);
    clearInterval(open.busyTimer);
    open.silenced = true;
    if (!open.ringing) return;
    open.ringing = undefined;
    this.changed();
  }

  async #check(id: ConversationId, open: Open): Promise<void> {
    if (open.silenced) return;
    try {
      const { seq } = open;
      const [{ ringMs, video }, { message }] = await Promise.all([
        this.signals.ask(id, seq, CALL_ACTION_CHECK, { busy: this.inCall() }),
        this.signals.readCard(id, seq),
      ]);
      if (open.silenced) return;
      if (ringMs === 0) return this.silence(id);
      if (open.ringing) return;
      open.timer = setTimeout(() => this.silence(id), Math.min(ringMs, ringMax));
      if (this.signals.client.conversation(id)?.kind === "direct") {
        open.busyTimer = setInterval(() => void (this.inCall() && this.#check(id, open)), busyEvery);
      }
      open.ringing = { conversation: id, seq, from: message.from, video };
      this.changed();
    } catch {
      // It is checked again after the next connection, or when its message changes.
    }
  }
}
