import type { Item, Message } from "../api.js";
import { fromHex, toHex, utf8 } from "../wire/bytes.js";
import type * as wire from "../wire/schema.js";
import type { Core } from "./core.js";

/** How many open replies are followed at once. */
const repliesMax = 64;

interface Reply {
  readonly id: string;
  readonly seq: number;
  text: string;
  /** Of text, in UTF-8. */
  size: number;
  /** The message as the app has seen it last. */
  view?: Message;
  /** 1 while the text is requested, 2 if it must then be requested again. */
  asking: number;
}

/** The text so far of streamed replies. It is only in memory, and replaces that of their placeholders. */
export class Replies {
  readonly #open = new Map<string, Reply>();
  readonly #core: Core;

  constructor(core: Core) {
    this.#core = core;
  }

  #reply(id: string, seq: number): Reply {
    let r = this.#open.get(id + seq);
    if (!r) this.#open.set(id + seq, (r = { id, seq, text: "", size: 0, asking: 0 }));
    if (this.#open.size > repliesMax) this.#open.delete(this.#open.keys().next().value!);
    return r;
  }

  /** Gives the placeholders among items their text, and forgets the replies that have ended. */
  items(items: readonly Item[]): Item[] {
    return items.map((m) => {
      const id = m.conversation;
      if (m.type === "withheld") {
        for (const [key, r] of this.#open) if (r.id === id && r.seq >= m.from && r.seq <= m.to) this.#open.delete(key);
        return m;
      }
      const { left, blocked } = this.#core.conversations.get(id)?.r ?? {};
      if (!m.streaming || left || blocked || this.#core.gate.pins.has(id)) {
        // parts may precede encryption
        this.#open.delete(id + m.seq);
        return m.streaming ? { ...m, streaming: false } : m; // this user would not see it end
      }
      const r = this.#reply(id, m.seq);
      if (!r.view && !r.size) this.#ask(r);
      r.view = m;
      return r.size ? { ...m, text: r.text } : m;
    });
  }

  /** Requests what was missed before the server knew what is watched. */
  watched(): void {
    for (const r of this.#open.values()) this.#ask(r);
  }

  #ask(r: Reply): void {
    const { session, live } = this.#core;
    if (!session?.open || !live.watches(r.id)) return;
    if (r.asking) return void (r.asking = 2);
    r.asking = 1;
    session.ask({ getText: { conversation: fromHex(r.id), seq: r.seq } }, (m) => {
      const again = r.asking > 1;
      r.asking = 0;
      if (!m?.textPart || this.#open.get(r.id + r.seq) !== r) return;
      this.part(m.textPart);
      if (again) this.#ask(r);
    });
  }

  /** Takes a hint, or the answer to a request for the text. */
  part({ conversation, seq, offset, text }: wire.TextPart): void {
    const core = this.#core;
    const id = toHex(conversation);
    if (core.gate.pins.has(id)) return; // the server must not put text into an encrypted conversation
    const r = this.#reply(id, seq);
    const bytes = utf8(text);
    if (offset > r.size) return this.#ask(r);
    if (offset === 0 && !r.text.startsWith(text)) r.text = text;
    else if (offset + bytes.length > r.size)
      r.text += new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes.subarray(r.size - offset));
    else return;
    r.size = offset + bytes.length;
    const tell = () => {
      if (!r.view || this.#open.get(id + seq) !== r || seq > (core.conversations.get(id)?.told ?? 0)) return;
      core.emit({ events: [{ type: "amended", id, items: [{ ...r.view, text: r.text }] }] });
    };
    if (r.view) tell();
    else core.calls.messages(id, seq, seq).then(tell, () => {}); // another tab may have shown it
  }
}
