// Reads an assistant's state from the newest messages of a conversation, which are its only store.
import type { Message } from "../types.gen.js";
import type { Call, ToolCard } from "./card.js";

/** The metadata of a reply. `claim` is random, so that a second writer with the same `key` gets `number_reused`. */
export interface Run {
  key: string;
  claim: string;
  /** The reply whose calls it runs. */
  resumes?: number;
}

export interface StoredCall extends Call {
  message: Message;
}

export const runOf = (m: Message): Run | undefined => m.metadata?.["parley.run"] as Run | undefined;

export class Log {
  /** The assistant's replies. */
  readonly runs: Message[];
  readonly calls: StoredCall[];
  readonly questions: Message[];
  /** All of the assistant's messages. */
  readonly own: Message[];
  readonly #others: Message[];
  readonly #events: Message[];
  readonly #assistant: string;

  constructor(messages: Message[], assistant: string) {
    this.#assistant = assistant;
    this.#events = messages.filter((m) => m.event);
    this.own = messages.filter((m) => m.from === assistant);
    this.runs = this.own.filter((m) => runOf(m) && !m.deleted);
    this.calls = this.own
      .filter((m) => m.notice && !m.forwarded && m.card?.["type"] === "parley.tool")
      .map((message) => ({ seq: message.seq, card: message.card as ToolCard, message }));
    this.#others = messages.filter((m) => m.from && m.from !== assistant && !m.notice && !m.deleted && !m.thread_only && !runOf(m));
    this.questions = this.#others.filter((m) => m.kind !== "system" && (m.text ?? m.caption)?.trim() && this.#choice(m) === undefined);
  }

  /** Returns what a message says about a call, whoever sent it. */
  #choice(m: Message): boolean | undefined {
    const flag = m.metadata?.["parley.approved"];
    if (typeof flag === "boolean") return flag;
    const word = /^(approve|deny)\.?$/.exec(m.text?.trim().toLowerCase() ?? "")?.[1];
    return word && this.calls.some((call) => call.seq === m.reply_to) ? word === "approve" : undefined;
  }

  /** Returns whether the user who asked has approved a call, before anybody asked something else. A denial always wins. */
  decision({ seq }: Call, question: Message): boolean | undefined {
    const end = this.questions.find((m) => m.seq > question.seq)?.seq ?? Infinity;
    const replies = this.#others.filter((m) => m.reply_to === seq && m.from === question.from);
    if (replies.some((m) => this.#choice(m) === false)) return false;
    return replies.some((m) => this.#choice(m) && m.seq < end && !m.edited && !m.forwarded && !m.imported) || undefined;
  }

  /** Returns the question of a waiting call, while that can still be approved. */
  questionOf({ card }: Call): Message | undefined {
    const run = this.runs.at(-1);
    // A deleted message may have been the reply that took the call.
    if (run?.seq !== card.reply || run.failed || this.own.some((m) => m.deleted && m.seq > run.seq)) return undefined;
    return this.questions.find((m) => m.seq === run.reply_to);
  }

  /** Returns the questions after the last one that has an answer. */
  unanswered(): Message[] {
    const answered = Math.max(0, ...this.own.map((m) => (m.deleted ? m.seq : m.reply_to) ?? 0));
    const open = this.questions.filter((m) => m.seq > answered && !m.imported);
    // A question from before a change of the timer can outlive its answer.
    const timer = this.#events.findLast((m) => m.event?.type === "timer")?.seq ?? 0;
    return open.filter((m) => m.seq > timer || m === open.at(-1));
  }

  /** Returns the questions up to the given one, since somebody last joined. That member may not be allowed to read earlier ones. */
  sharedUpTo(last: Message): Message[] {
    const joins = ({ event }: Message) => event?.type === "joined" || (event?.type === "added" && event.users?.join() !== this.#assistant);
    const start = this.#events.findLast((m) => m.seq < last.seq && joins(m))?.seq ?? 0;
    return this.questions.filter(({ seq }) => seq > start && seq <= last.seq);
  }
}
