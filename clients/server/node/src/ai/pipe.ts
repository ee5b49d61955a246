// Turns the AI SDK's UI message stream into the text of a reply, and a message for each tool call.
import { ParleyError } from "../error.js";
import type { Operations } from "../operations.gen.js";
import { changed, digestOf, fitsInput, show, textOf, toolName, update, type Call, type ToolCard } from "./card.js";

/** The fields of a `UIMessageChunk` that are read. Each type of chunk has some of them. */
interface Chunk {
  type: string;
  delta: string;
  toolCallId: string;
  toolName: string;
  errorText: string;
  url: string;
  title?: string;
  input?: unknown;
  inputSchemaInput?: unknown;
  output?: unknown;
  preliminary?: boolean;
  isAutomatic?: boolean;
  finishReason?: string;
}

/** How long a call is held back for its request for approval, and how often a silent model's reply gets an empty part. */
const tickMs = 250;
/** Keeps a reply within the messages that are read. */
const callsMax = 32;
const sourcesMax = 12_000;

/** Where a reply is, who writes it, and what it answers. */
export interface Place {
  conversation: string;
  reply: number;
  from: string;
  question: number;
}

export class Pipe {
  readonly sources: Array<{ url: string; title?: string }> = [];
  readonly #api: Operations;
  readonly #place: Place;
  /** By the model's ID, which need not be unique: the calls of the last step that used it. */
  readonly #calls = new Map<string, Call[]>();
  readonly #all: Call[] = [];
  /** The newest call, until it is known whether it needs approval. */
  #held?: { id: string; card: ToolCard };
  #text = "";
  #yielded = 0;
  #step = 0;
  #paragraph = false;

  /** `approved` are the calls that the stream starts by running. */
  constructor(api: Operations, place: Place, approved: Call[]) {
    this.#api = api;
    this.#place = place;
    for (const call of approved) this.#track(call.card.id, call);
  }

  /** Yields the reply's text until the stream ends or `stop` is aborted. No call is left as running. */
  async *write(open: () => Promise<AsyncIterable<{ type: string }>>, stop: AbortSignal): AsyncGenerator<string> {
    let complete = false;
    try {
      for await (const chunk of withTicks(open(), stop)) {
        await this.#take(chunk as Chunk | undefined);
        yield this.#news();
      }
      complete = !stop.aborted;
    } finally {
      await this.#release();
      for (const call of this.#all) {
        if (call.card.state === "running") await this.#update(call, { state: "unknown" });
        if (call.card.state === "waiting" && !complete) await this.#update(call, { state: "expired" });
      }
    }
    if (!complete) this.#fill("Stopped.");
    else if (this.#all.length > 0) this.#fill("See the tool's result.");
    if (!this.#text) throw new Error("the model's answer is empty");
    yield this.#news();
  }

  #news(): string {
    const news = this.#text.slice(this.#yielded);
    this.#yielded = this.#text.length;
    return news;
  }

  /** An empty reply counts as failed, and would notify nobody. */
  #fill(text: string): void {
    if (this.#text) return;
    this.#text = text;
    this.#paragraph = true;
  }

  #say(delta: string): void {
    if (this.#text && this.#paragraph && delta) this.#text += "\n\n";
    this.#paragraph &&= !delta;
    this.#text += this.#text ? delta : delta.trimStart();
  }

  async #take(chunk: Chunk | undefined): Promise<void> {
    if (chunk?.type !== "tool-approval-request" || chunk.toolCallId !== this.#held?.id) await this.#release();
    switch (chunk?.type) {
      case "text-delta":
        return this.#say(chunk.delta);
      case "start-step":
        this.#step++;
        this.#paragraph = true;
        return;
      case "source-url":
        return this.#cite(chunk);
      case "tool-input-available":
        return this.#hold(chunk);
      case "tool-input-error":
        this.#hold(chunk);
        return this.#change(chunk, { state: "failed", error: chunk.errorText });
      case "tool-approval-request":
        return chunk.isAutomatic ? undefined : this.#ask(chunk);
      case "tool-output-available":
        return chunk.preliminary ? undefined : this.#end(chunk, { state: "done", output: show(chunk.output) });
      case "tool-output-error":
        return this.#end(chunk, { state: "failed", error: chunk.errorText });
      case "tool-output-denied":
        return this.#change(chunk, { state: "denied" });
      case "error":
        throw new Error(`the model failed: ${chunk.errorText}`);
      case "abort":
      case "reset-step":
        throw new Error(`the model's stream has the chunk "${chunk.type}", so its answer is incomplete`);
      case "finish":
        if (["length", "content-filter", "error"].includes(chunk.finishReason ?? "")) {
          throw new Error(`the model stopped early: ${chunk.finishReason}`);
        }
    }
  }

  #cite({ url, title }: Chunk): void {
    if (!/^https?:\/\//i.test(url) || this.sources.some((source) => source.url === url)) return;
    this.sources.push({ url, title });
    if (new TextEncoder().encode(JSON.stringify(this.sources)).length > sourcesMax) this.sources.pop();
  }

  #hold({ toolCallId, toolName: name, input: value }: Chunk): void {
    if (this.#all.length >= callsMax) throw new ParleyError("too_large", `a reply can have at most ${callsMax} tool calls`);
    const { question, reply } = this.#place;
    const input = show(value);
    const call = { id: crypto.randomUUID(), tool: toolName(name), question, reply, at: this.#text.length, step: this.#step };
    this.#held = { id: toolCallId, card: { type: "parley.tool", state: "running", ...call, ...(fitsInput({ input }) && { input }) } };
  }

  async #ask(chunk: Chunk): Promise<void> {
    const card = (this.#held ?? this.#calls.get(chunk.toolCallId)?.at(-1))?.card;
    const raw = "inputSchemaInput" in chunk ? JSON.stringify(chunk.inputSchemaInput) : undefined;
    if (!card?.input || !fitsInput({ input: card.input, raw })) {
      return this.#change(chunk, { state: "failed", error: "It did not run, because its input is too large to show for approval." });
    }
    if (this.#text) return this.#change(chunk, { state: "waiting", raw });
    this.#fill("This needs your approval.");
    return this.#change(chunk, { state: "waiting", raw, at: this.#text.length });
  }

  async #change({ toolCallId }: Chunk, change: Partial<ToolCard>): Promise<void> {
    if (this.#held) return this.#release(change);
    const call = this.#calls.get(toolCallId)?.at(-1);
    if (call) await this.#update(call, change);
  }

  /** Stores a result, unless it could belong to several calls. Those end as unknown. */
  async #end({ toolCallId }: Chunk, change: Partial<ToolCard>): Promise<void> {
    const [call, other] = (this.#calls.get(toolCallId) ?? []).filter(({ card }) => card.state !== "waiting" && card.state !== "denied");
    if (call?.card.state === "running" && !other) await this.#update(call, change);
  }

  /** Edits a call's message. A moderator may have deleted it, which does not end the reply. */
  async #update(call: Call, change: Partial<ToolCard>): Promise<void> {
    try {
      await update(this.#api, this.#place.conversation, call, change);
    } catch (error) {
      if (!(error instanceof ParleyError) || error.code !== "too_late") throw error;
    }
  }

  /** Sends the held call. */
  async #release(change: Partial<ToolCard> = {}): Promise<void> {
    if (!this.#held) return;
    const { id } = this.#held;
    const card = changed(this.#held.card, change);
    this.#held = undefined;
    const { conversation, from } = this.#place;
    const metadata = { "parley.digest": await digestOf(card) };
    const { seq } = await this.#api.postMessage(conversation, { from, notice: true, silent: true, text: textOf(card), card, metadata });
    this.#track(id, { seq, card });
  }

  #track(id: string, call: Call): void {
    this.#calls.set(id, [...(this.#calls.get(id) ?? []).filter(({ card }) => card.step === call.card.step), call]);
    this.#all.push(call);
  }
}

/** Yields a stream's chunks, and undefined after each tick without one, until `stop` is aborted. */
async function* withTicks<T>(opened: Promise<AsyncIterable<T>>, stop: AbortSignal): AsyncGenerator<T | undefined> {
  const chunks = (async function* () {
    yield* await opened;
  })();
  let next = chunks.next();
  try {
    while (!stop.aborted) {
      let timer: ReturnType<typeof setTimeout> | undefined;
      const tick = new Promise<undefined>((resolve) => (timer = setTimeout(() => resolve(undefined), tickMs)));
      const result = await Promise.race([next, tick]).finally(() => clearTimeout(timer));
      if (result?.done || (stop.aborted && result)) return;
      yield result?.value;
      if (result) next = chunks.next();
    }
  } finally {
    next.then(() => chunks.return()).catch(() => {}); // a silent model is not awaited
  }
}
