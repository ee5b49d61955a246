// Turns the rows of a timeline into the AI SDK's UI messages. docs/features/assistant-tools.md specifies the cards.
import type { Draft, Message, TimelineRow } from "../index.js";

export interface ToolPart {
  type: `tool-${string}`;
  toolCallId: string;
  state: "input-available" | "approval-requested" | "approval-responded" | "output-available" | "output-error" | "output-denied";
  input: unknown;
  /** Keeps `useChat` from running the tool in the browser. */
  providerExecuted: true;
  approval?: { id: string; approved?: boolean };
  output?: unknown;
  errorText?: string;
}

export type Part =
  | { type: "text"; text: string; state: "streaming" | "done" }
  | { type: "source-url"; sourceId: string; url: string; title?: string }
  | ToolPart;

export interface Turn {
  id: string;
  role: "user" | "assistant";
  metadata: { from: string; failed?: true };
  parts: Part[];
}

/** A tool's message, and its part. */
export interface Call {
  seq: number;
  reply: number;
  at: number;
  /** Who asked, unless their question is gone or they were erased. */
  user: string | undefined;
  part: ToolPart;
}

const isCard = (m: Message) => m.notice && m.card?.type === "parley.tool";
export const isTool = (part: { type: string }): part is ToolPart => part.type.startsWith("tool-");

function parse(json: unknown): unknown {
  try {
    return JSON.parse(json as string);
  } catch {
    return null; // it was too large for the card
  }
}

/** What one reading of a timeline says about an assistant. */
export class Turns {
  /** The assistant's messages, without those of its calls. */
  readonly replies: readonly Message[];
  readonly calls: readonly Call[];
  readonly #rows: readonly TimelineRow[];
  readonly #cards: readonly Message[];
  readonly #assistant: string;
  readonly #user: string;

  constructor(rows: readonly TimelineRow[], assistant: string, user: string) {
    this.#rows = rows.filter(({ message }) => !message?.deleted);
    this.#assistant = assistant;
    this.#user = user;
    const own = this.#rows.flatMap(({ message }) => (message?.from === assistant && message.kind === "text" ? [message] : []));
    this.replies = own.filter((m) => !isCard(m));
    this.#cards = own.filter(isCard);
    this.calls = this.#cards.map((m) => this.#call(m));
  }

  /** Returns what a message says about a call, whoever sent it. */
  #choice(m: Message | Draft | undefined): boolean | undefined {
    const flag = m?.metadata?.["parley.approved"];
    if (typeof flag === "boolean") return flag;
    const word = /^(approve|deny)\.?$/.exec(m?.text?.trim().toLowerCase() ?? "")?.[1];
    return word && this.#cards.some(({ seq }) => seq === m?.replyTo) ? word === "approve" : undefined;
  }

  /** Returns the decision that the backend will find. */
  #decision(seq: number, user: unknown): boolean | undefined {
    const choices = this.#rows.flatMap(({ message, draft }) => {
      const m = message ?? draft;
      if (m?.replyTo !== seq || (message?.from ?? this.#user) !== user || draft?.status === "failed") return [];
      const choice = this.#choice(m);
      return choice && (m.forwarded || message?.editedAt || message?.threadOnly) ? [] : [choice];
    });
    return choices.includes(false) ? false : choices.includes(true) || undefined;
  }

  #call({ seq, card }: Message): Call {
    const { id, tool, state, question, reply, at, input, output, error } = card as Record<string, unknown>;
    const user = this.#rows.find(({ message }) => message && message.seq === question)?.message?.from;
    const approval = { id: String(id) };
    const part: ToolPart = {
      type: `tool-${String(tool)}`,
      toolCallId: approval.id,
      state: "output-error",
      input: parse(input),
      providerExecuted: true,
    };
    const approved = state === "waiting" ? this.#decision(seq, user) : undefined;
    const states: Record<string, Partial<ToolPart>> = {
      waiting:
        approved === undefined
          ? { state: "approval-requested", approval }
          : { state: "approval-responded", approval: { ...approval, approved } },
      running: { state: "input-available" },
      done: { state: "output-available", output: output === undefined ? "The result is too large to show." : parse(output) },
      failed: { errorText: String(error) },
      denied: { state: "output-denied", approval: { ...approval, approved: false } },
      superseded: { errorText: "The call did not run, because a new message came instead of a decision." },
      expired: { errorText: "The call expired without running." },
    };
    const rest = states[String(state)] ?? { errorText: "The result is unknown: the call was interrupted, and may or may not have run." };
    return { seq, reply: Number(reply), at: Number(at), user, part: { ...part, ...rest } };
  }

  /** Returns a reply's text and calls in the order in which the model wrote them. */
  #parts({ seq, text = "", streaming, card }: Message): Part[] {
    const parts: Part[] = [];
    let from = 0;
    for (const { at, part } of this.calls.filter(({ reply }) => reply === seq)) {
      if (text.slice(from, at).trim()) parts.push({ type: "text", text: text.slice(from, at).trimStart(), state: "done" });
      parts.push(part);
      from = Math.max(from, at);
    }
    if (text.slice(from).trim()) parts.push({ type: "text", text: text.slice(from).trimStart(), state: streaming ? "streaming" : "done" });
    for (const source of card?.type === "parley.sources" && Array.isArray(card["sources"]) ? card["sources"] : []) {
      const { url, title } = Object(source) as Record<string, unknown>;
      if (typeof url !== "string" || !/^https?:\/\//i.test(url)) continue;
      parts.push({ type: "source-url", sourceId: url, url, ...(typeof title === "string" && { title }) });
    }
    return parts;
  }

  /** Returns the replies to one question, or one message that answers none. */
  repliesTo(question: number): Message[] {
    return this.replies.filter((m) => (m.replyTo || m.seq) === question);
  }

  /** Returns all replies to a question as one message. */
  answer(question: number): Turn {
    const replies = this.repliesTo(question);
    const metadata = { from: this.#assistant, ...(replies.at(-1)?.failed && { failed: true as const }) };
    return { id: `answer-${question}`, role: "assistant", metadata, parts: replies.flatMap((m) => this.#parts(m)) };
  }

  /** Reports whether a question's answer is being written, or will go on because all of its calls are decided. */
  isActive(question: number): boolean {
    const last = this.repliesTo(question).at(-1);
    if (!last || last.streaming) return !!last;
    const states = this.calls.filter(({ reply }) => reply === last.seq).map(({ part }) => part.state);
    return !last.failed && states.includes("approval-responded") && !states.includes("approval-requested");
  }

  /** Returns the conversation. Of the drafts that have failed, it has only `refused`. */
  all(refused: string | undefined): Turn[] {
    return this.#rows.flatMap(({ key, text, message, draft }): Turn[] => {
      if (message?.from === this.#assistant) {
        const question = message.replyTo || message.seq;
        return this.repliesTo(question)[0] === message ? [this.answer(question)] : [];
      }
      const failed = draft?.status === "failed";
      if (!text || this.#choice(message ?? draft) !== undefined || (failed && draft.id !== refused)) return [];
      const metadata = { from: message?.from ?? this.#user, ...(failed && { failed }) };
      return [{ id: key, role: "user", metadata, parts: [{ type: "text", text, state: "done" }] }];
    });
  }
}
