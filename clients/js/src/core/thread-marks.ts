import { isRetry } from "../views.js";
import { fromHex } from "../wire/bytes.js";
import { backoff, now } from "./clock.js";
import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";

/** How many marks of one conversation wait. One request carries them all, and they cover every unread thread. */
const marksMax = 256;

/** Stores the read marks of threads until the server has confirmed them. */
export class ThreadMarks {
  readonly #core: Core;
  readonly #due = new Set<Conv>();
  #sending = false;
  #retryAt = 0;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Whether there are marks that a close waits for. */
  get waiting(): boolean {
    return this.#sending;
  }

  /** Marks a thread. It need not be unread yet, because the state can follow its reply. */
  read(v: Conv, thread: number, seq: number): void {
    const marks = v.r.threadMarks ?? [];
    const read = Math.min(Math.floor(seq), v.r.last);
    this.#see(v, thread, read);
    if (!(read > (marks.find((mark) => mark.thread === thread)?.read ?? thread))) return;
    v.r.threadRead = Math.max(v.r.threadRead ?? 0, read);
    v.r.threadMarks = [...marks.filter((mark) => mark.thread !== thread), { thread, read }].slice(-marksMax);
    this.#core.put(v);
  }

  /** Stops counting a thread's unseen replies up to a sequence. */
  #see(v: Conv, thread: number, read: number): void {
    const seen = v.r.unseenReplies?.filter(({ seq, root }) => root === thread && seq <= read);
    if (!seen?.length) return;
    v.r.unseenReplies = v.r.unseenReplies!.filter((reply) => !seen.includes(reply));
    this.#core.marks
      .seen(
        v,
        seen.map(({ seq }) => [seq, seq]),
      )
      .catch(() => {}); // the store reports its own failure
  }

  /** Marks every thread up to a sequence. The watermark clears only whole threads and mentions, and only if it rises. */
  readAll(v: Conv, seq: number): void {
    for (const { root, first } of v.unreadThreads) if (first <= seq) this.read(v, root, seq);
  }

  due(v: Conv): void {
    if (!v.r.threadMarks?.length) return;
    this.#due.add(v);
    this.send();
  }

  /** Sends the marks of the next conversation. A paused client sends none: they would suppress notifications. */
  send(): void {
    const core = this.#core;
    const [v] = this.#due;
    if (!v || this.#sending || !core.session?.open || core.meta.restoring || core.o.hooks?.pause.read) return;
    if (now() < this.#retryAt) return core.attend(this.#retryAt);
    this.#due.delete(v);
    const { r } = v;
    const marks = r.threadMarks ?? [];
    if (marks.length === 0 || core.conversations.get(r.id) !== v) return this.send();
    this.#sending = true;
    core.session.ask({ acknowledge: { marks: marks.map((mark) => ({ ...mark, conversation: fromHex(r.id) })) } }, (m) => {
      this.#sending = false;
      if (!m || (m.error && isRetry(m.error.code))) {
        this.#retryAt = now() + Math.max(backoff(1), m?.error?.retryAfterMs ?? 0);
        this.#due.add(v);
      } else if (v.r === r) {
        if (!m.error) r.threads = v.statedThreads; // the new state can follow the reply
        r.threadMarks = r.threadMarks!.filter((mark) => !marks.includes(mark));
        core.put(v);
      }
      this.send();
    });
  }
}
