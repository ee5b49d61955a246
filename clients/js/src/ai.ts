// @parleychat/client/ai: a transport for the AI SDK's useChat. docs/features/assistant-tools.md is its manual.
import { chunksOf, type Chunk } from "./assistant/chunks.js";
import { isTool, Turns, type Part } from "./assistant/turns.js";
import { ParleyError, type Client, type ConversationId, type Timeline, type TimelineState, type UserId } from "./index.js";

/** What the transport reads of a `UIMessage`. */
interface ChatMessage {
  readonly id: string;
  readonly role: string;
  readonly parts: readonly { readonly type: string; readonly text?: string }[];
}

/** What the transport needs of the result of `useChat`. */
interface Chat {
  setMessages(messages: never[]): void;
  resumeStream(): unknown;
}

/** Returns the sequence of a question once that is stored. It throws if the question was refused. */
type Question = () => number | undefined;

/** How long a stream waits for the assistant to start a reply. */
const answerWait = 60_000;

/** A `ChatTransport` whose chat is one conversation with an assistant. Watch the conversation with `client.watch` to see text grow. */
export class ParleyChatTransport {
  readonly resumeStreamIsReplay = true;
  readonly #client: Client;
  readonly #id: ConversationId;
  readonly #assistant: UserId;
  /** Open while it has listeners. */
  #timeline: Timeline | undefined;
  readonly #listeners = new Set<() => void>();
  /** Gives the conversation to the chat that follows it, even if nothing has changed. */
  #refresh: (() => void) | undefined;
  #streams = 0;
  /** The draft of the last question. */
  #draft: string | undefined;
  /** The question whose answer the user has stopped, which may not have started yet. */
  #stopped: Question | undefined;

  constructor(client: Client, conversation: ConversationId, options: { readonly assistant: UserId }) {
    if (!options?.assistant) throw new ParleyError("bad_request", "options.assistant must be the assistant's user ID");
    this.#client = client;
    this.#id = conversation;
    this.#assistant = options.assistant;
  }

  /**
   * Keeps a chat equal to the conversation: its history, other devices' messages, and answers that this chat did not ask for.
   * Meanwhile the chat's `stop` stops the assistant. It returns a function that ends this, as an effect does.
   */
  follow({ setMessages, resumeStream }: Chat): () => void {
    let shown = "";
    let resumed = 0;
    const update = () => {
      const turns = this.#read();
      if (!turns) return;
      const messages = turns.all(this.#draft);
      const json = JSON.stringify(messages);
      if (json !== shown) setMessages(messages as never[]);
      shown = json;
      const open = turns.replies.findLast((m) => m.streaming);
      const stopped = this.#stoppedQuestion(turns);
      if (open && stopped && open.replyTo === stopped) {
        resumed = open.seq;
        this.#stopped = undefined;
        this.#client.stopReply(this.#id, open.seq).catch(() => (resumed = 0)); // the chat then streams again, and can stop again
      } else if (open && this.#streams === 0 && open.seq !== resumed) {
        resumed = open.seq;
        void resumeStream();
      }
    };
    const refresh = () => {
      shown = "";
      update();
    };
    this.#refresh = refresh;
    const end = this.#listen(update);
    return () => {
      if (this.#refresh === refresh) this.#refresh = undefined;
      end();
    };
  }

  /**
   * Is the chat's `sendAutomaticallyWhen`. While other calls still wait, it sends a decision itself, so that a reload or another device
   * finds it. The last decision, or one that fails, goes through `sendMessages`, which streams the answer or reports the error.
   */
  readonly sendDecisions = async ({ messages }: { readonly messages: readonly ChatMessage[] }): Promise<boolean> => {
    const message = messages.at(-1);
    const states = (message?.parts ?? []).filter(isTool).map(({ state }) => state);
    if (!states.includes("approval-responded")) return false;
    if (!states.includes("approval-requested")) return true;
    const leave = this.#listen(() => {});
    try {
      await this.#decide(message, await this.#loaded());
      return false;
    } catch {
      return true;
    } finally {
      leave();
    }
  };

  /** Sends the last question, or the decisions on tool calls. Regenerating or editing a message sends its text as a new one. */
  async sendMessages(request: {
    readonly trigger: string;
    readonly messageId: string | undefined;
    readonly messages: readonly ChatMessage[];
    readonly abortSignal: AbortSignal | undefined;
  }): Promise<ReadableStream<Chunk>> {
    const { trigger, messageId, messages, abortSignal } = request;
    this.#stopped = undefined;
    const named = trigger === "submit-message" ? messages.find(({ id }) => id === messageId) : undefined;
    const message = named ?? messages.at(-1);
    return this.#stream(abortSignal, (turns) => (message?.role === "user" ? this.#ask(message) : this.#decide(message, turns)));
  }

  /** Returns the answer that is being written from its start, or null. */
  async reconnectToStream({ abortSignal }: { readonly abortSignal?: AbortSignal | undefined } = {}): Promise<ReadableStream<Chunk> | null> {
    return this.#stream(abortSignal, async (turns) => {
      const last = turns.replies.at(-1);
      const question = last && (last.replyTo || last.seq);
      return question && turns.isActive(question) ? () => question : null;
    });
  }

  #read(): Turns | undefined {
    const state = this.#timeline?.state;
    return state && !state.loading ? new Turns(state.rows, this.#assistant, this.#client.user) : undefined;
  }

  /** Waits for the timeline's first page. The caller must listen, or the timeline closes again. */
  #loaded(): Promise<Turns> {
    return new Promise((resolve) => {
      const leave = this.#listen(() => {
        const turns = this.#read();
        if (!turns) return;
        leave();
        resolve(turns);
      });
    });
  }

  /** Returns the stopped question's sequence. It forgets a question that was refused, or whose answer has ended. */
  #stoppedQuestion(turns: Turns): number | undefined {
    try {
      const seq = this.#stopped?.();
      if (!seq || turns.repliesTo(seq).length === 0 || turns.isActive(seq)) return seq;
    } catch {
      // It gets no answer.
    }
    return (this.#stopped = undefined);
  }

  #listen(listener: () => void): () => void {
    if (!this.#timeline) {
      this.#timeline = this.#client.timeline(this.#id, { pageSize: 100, collapseThreads: true });
      this.#timeline.subscribe(() => [...this.#listeners].forEach((notify) => this.#listeners.has(notify) && notify()));
    }
    this.#listeners.add(listener);
    queueMicrotask(() => this.#listeners.has(listener) && listener());
    return () => {
      if (!this.#listeners.delete(listener) || this.#listeners.size > 0) return;
      this.#timeline?.close();
      this.#timeline = undefined;
    };
  }

  /** Sends a question. It returns a function that has its sequence once it is stored, and throws if it was refused. */
  async #ask({ parts }: ChatMessage): Promise<Question> {
    const text = parts.map((part) => part.text ?? "").join("\n");
    if (parts.some(({ type }) => type !== "text"))
      throw new ParleyError("unsupported", "the transport sends only text; use client.sendFile");
    if (!text.trim()) throw new ParleyError("bad_request", "the message has no text");
    const refused = this.#client.drafts(this.#id).find(({ id, status }) => id === this.#draft && status === "failed");
    if (refused) await this.#client.discard(refused);
    const sent = await this.#send(text, {});
    this.#draft = sent.id;
    return sent.seq;
  }

  /** Sends the decisions that a message has and the conversation lacks. */
  async #decide(message: ChatMessage | undefined, turns: Turns): Promise<Question> {
    const decided = (message?.parts ?? []).filter(isTool).filter(({ state }) => state === "approval-responded");
    const choices = decided.map(({ toolCallId, input, approval }) => {
      const call = turns.calls.find(({ part }) => part.toolCallId === toolCallId);
      if (!call) throw new ParleyError("unknown", `the conversation has no tool call ${toolCallId}`);
      if (call.user !== this.#client.user) throw new ParleyError("not_allowed", "only the user who asked can approve or deny a tool call");
      if (JSON.stringify(input) !== JSON.stringify(call.part.input))
        throw new ParleyError("bad_request", "a call's input cannot be changed");
      return { ...call, approved: approval?.approved === true };
    });
    const question = turns.replies.find(({ seq }) => seq === choices[0]?.reply)?.replyTo;
    if (!question) throw new ParleyError("bad_request", "the last message is neither a question nor a decision on a tool call");
    const sent: Question[] = [];
    for (const { seq, part, approved } of choices) {
      if (!part.state.startsWith("approval-") || part.approval?.approved === approved) continue; // another device was faster
      sent.push((await this.#send(approved ? "Approve" : "Deny", { replyTo: seq, metadata: { "parley.approved": approved } })).seq);
    }
    return () => (sent.map((seq) => seq()).every(Boolean) ? question : undefined);
  }

  async #send(text: string, options: Parameters<Client["send"]>[2]): Promise<{ id: string; seq: Question }> {
    const draft = await this.#client.send(this.#id, text, options);
    let stored = draft.seq;
    const find = ({ rows }: TimelineState) => {
      const row = rows.find((row) => row.key === `draft ${draft.id}`);
      const error = row?.draft?.error;
      if (error && row.draft?.status === "failed") throw new ParleyError(error.code, error.message);
      return row?.message?.seq;
    };
    return { id: draft.id, seq: () => (stored ||= this.#timeline && find(this.#timeline.state)) };
  }

  /** Calls `begin` once the conversation is loaded, and streams the answer to the question that it returns. */
  async #stream(signal: AbortSignal | undefined, begin: (turns: Turns) => Promise<Question>): Promise<ReadableStream<Chunk>>;
  async #stream(signal: AbortSignal | undefined, begin: (turns: Turns) => Promise<Question | null>): Promise<ReadableStream<Chunk> | null>;
  async #stream(signal: AbortSignal | undefined, begin: (turns: Turns) => Promise<Question | null>) {
    const refresh = this.#refresh;
    let update = () => {};
    let question: Question | null = null;
    let timer: ReturnType<typeof setTimeout> | undefined;
    let open = true;
    this.#streams++;
    const leave = this.#listen(() => update());
    const end = (aborted = false) => {
      if (!open) return;
      open = false;
      this.#streams--;
      clearTimeout(timer);
      leave();
      // useChat also aborts when it unmounts, and before it resumes again. Only an abort that neither follows is the user's.
      setTimeout(() => {
        if (aborted && question && refresh && this.#refresh === refresh && this.#streams === 0) this.#stopped = question;
        this.#refresh?.();
      });
    };
    try {
      question = await begin(await this.#loaded());
    } catch (error) {
      end();
      throw error;
    }
    if (!question) {
      end();
      return null;
    }

    const asked = question;
    let parts: Part[] | undefined;
    return new ReadableStream<Chunk>({
      start: (stream) => {
        const close = (last?: Chunk, aborted = false) => {
          if (!open) return;
          if (last) stream.enqueue(last);
          stream.close();
          end(aborted);
        };
        const fail = (errorText: string) => close({ type: "error", errorText });
        const step = (turns: Turns, seq: number) => {
          const last = turns.repliesTo(seq).at(-1);
          if (last) {
            const answer = turns.answer(seq);
            if (!parts) stream.enqueue({ type: "start", messageId: answer.id });
            for (const chunk of chunksOf(parts, answer.parts)) stream.enqueue(chunk);
            parts = answer.parts;
          }
          if (last?.failed) return fail("the assistant's reply has failed");
          // A later question can take the place of this one, and an answer can be deleted.
          const over = last ? !turns.isActive(seq) : parts || turns.replies.some((m) => (m.replyTo ?? 0) > seq);
          if (over) return close({ type: "finish" });
          if (turns.replies.some((m) => m.streaming)) timer = void clearTimeout(timer);
          else timer ??= setTimeout(() => fail(`the assistant has not answered within ${answerWait / 1000} seconds`), answerWait);
        };
        update = () => {
          try {
            const [turns, seq] = [this.#read(), asked()];
            if (turns && seq) step(turns, seq);
          } catch (error) {
            stream.error(error);
            end();
          }
        };
        signal?.addEventListener("abort", () => close(undefined, true));
        if (signal?.aborted) close(undefined, true);
        else update();
      },
      cancel: () => end(signal?.aborted),
    });
  }
}
