// @parleychat/server/ai: answers in a conversation with the AI SDK. docs/features/assistant-tools.md is its manual.
import type { Parley } from "../client.js";
import { ParleyError } from "../error.js";
import { ReplyWriter, type ReplyRoutes } from "../reply.js";
import type { Message } from "../types.gen.js";
import { fieldsOf, wrong } from "../values.js";
import { digestOf, update, type ToolCard } from "./card.js";
import { historyOf, type Turn } from "./history.js";
import { Log, runOf, type Run, type StoredCall } from "./log.js";
import { Pipe } from "./pipe.js";

export interface RespondOptions {
  /** The assistant, who must be a member. */
  from: string;
  /** Calls the model, and returns the AI SDK's UI message stream. `signal` is aborted when the reply is stopped or has ended. */
  generate(request: {
    /** The conversation, for `convertToModelMessages`. */
    messages: Turn[];
    /** The user who asked. */
    user: string;
    signal: AbortSignal;
  }): AsyncIterable<{ type: string }> | PromiseLike<AsyncIterable<{ type: string }>>;
}

/** How many of the newest messages are read. */
const windowSize = 100;
const readsMax = 5;

/** A reply to write, and what becomes of the waiting calls once it has started. */
interface Plan {
  question: Message;
  run: Run;
  changes: Map<StoredCall, Partial<ToolCard>>;
}

/**
 * Does what is due in a conversation: it answers the newest question, runs approved tools, or marks interrupted calls.
 * Call it for each `message.created` and `message.deleted` event, also the assistant's own. Any number of processes may call it at once.
 *
 * It returns once a reply has started, or nothing is due. `done` settles when that reply has ended.
 */
export async function respond(parley: Parley, conversation: string, options: RespondOptions): Promise<{ done: Promise<void> }> {
  const { from, generate } = fieldsOf("options", options, ["from", "generate"]);
  if (typeof from !== "string" || !from) throw wrong("from", "the assistant's user ID", from);
  if (typeof generate !== "function") throw wrong("generate", "a function", generate);
  const log = await readWhole(parley, conversation, from);
  // The end of an open reply has an event, also if its writer has died.
  if (log.runs.some((m) => m.streaming)) return { done: Promise.resolve() };
  await settle(parley, conversation, log);
  const plan = await planOf(log);
  if (!plan) return { done: Promise.resolve() };

  let started = () => {};
  const start = new Promise<void>((resolve) => (started = resolve));
  const done = write(parley, conversation, options, plan, log, started);
  await Promise.race([start, done]);
  return { done };
}

/** Reads the newest messages. Large ones take several pages, and the conversation can change between those. */
async function read(parley: Parley, conversation: string, from: string): Promise<{ log: Log; torn: boolean }> {
  const newest = await parley.inspectMessages(conversation, { limit: windowSize });
  const first = Math.max(newest.last - windowSize + 1, 1);
  let { messages } = newest;
  let torn = false;
  for (let page = newest; page.from > first && page.to >= page.from;) {
    page = await parley.inspectMessages(conversation, { before: page.from, limit: page.from - first });
    messages = [...page.messages, ...messages];
    torn ||= page.version !== newest.version;
  }
  return { log: new Log(messages, from), torn };
}

/** Reads one state of the conversation. A mix of two could show a running call beside its ended reply. */
async function readWhole(parley: Parley, conversation: string, from: string): Promise<Log> {
  for (let attempt = 0; attempt < readsMax; attempt++) {
    const { log, torn } = await read(parley, conversation, from);
    if (!torn) return log;
  }
  throw new ParleyError("overloaded", `conversation ${conversation} changed during each of ${readsMax} reads; call respond again`);
}

/** Ends the calls that an ended reply has left behind. */
async function settle(parley: Parley, conversation: string, log: Log): Promise<void> {
  for (const call of log.calls) {
    const { state, reply } = call.card;
    const abandoned = state === "waiting" && !log.questionOf(call);
    if (state !== "running" && !abandoned) continue;
    const taken = state === "running" || log.runs.some((m) => runOf(m)?.resumes === reply);
    await update(parley, conversation, call, { state: taken ? "unknown" : "expired" });
  }
}

async function planOf(log: Log): Promise<Plan | undefined> {
  const waiting = log.calls.filter(({ card }) => card.state === "waiting");
  const [asked, unanswered] = [waiting[0] && log.questionOf(waiting[0]), log.unanswered()];
  // Processes that have seen different numbers of new messages must get the same key, so that only one of them writes.
  const cause = asked ? log.runs.at(-1) : unanswered[0];
  if (!cause) return undefined;
  const run = { key: `parley.run ${cause.seq} ${cause.at}`, claim: crypto.randomUUID() };
  const resumed = asked && waiting.every((call) => log.decision(call, asked) !== undefined);
  const question = resumed ? asked : unanswered.at(-1);
  if (!question) return undefined;

  const changes: Plan["changes"] = new Map();
  for (const call of waiting) {
    const { card, message } = call;
    const intact = message.metadata?.["parley.digest"] === (await digestOf(card)) && message.text?.includes(`\n${card.input}\n`);
    if (log.decision(call, asked!) === false) changes.set(call, { state: "denied" });
    else if (!resumed) changes.set(call, { state: "superseded" });
    else if (intact) changes.set(call, { state: "running" });
    else changes.set(call, { state: "failed", error: "It did not run, because its message was changed." });
  }
  return { question, run: resumed ? { ...run, resumes: cause.seq } : run, changes };
}

/** Writes a reply, unless another process does. The reply's start is the lock, and the server ends it if this process dies. */
async function write(parley: Parley, conversation: string, options: RespondOptions, plan: Plan, log: Log, started: () => void) {
  const { from } = options;
  const { question, run, changes } = plan;
  const stop = new AbortController();
  let reply = 0;
  let pipe: Pipe | undefined;

  /** A repeated start succeeds if the first was deleted, and a key can expire, so the conversation decides who was first. */
  async function isFirst(): Promise<boolean> {
    const { log: now } = await read(parley, conversation, from);
    const first = now.runs.find((m) => runOf(m)?.key === run.key);
    const waits = ({ seq }: StoredCall) => now.calls.some((call) => call.seq === seq && call.card.state === "waiting");
    return !!first && runOf(first)?.claim === run.claim && [...changes.keys()].every(waits);
  }

  async function* parts(): AsyncGenerator<string> {
    if (!(await isFirst())) return;
    started();
    for (const [call, change] of changes) await update(parley, conversation, call, change);
    const approved = [...changes.keys()].filter(({ card }) => card.state === "running");
    const request = { messages: historyOf(log, question), user: question.from, signal: stop.signal };
    pipe = new Pipe(parley, { conversation, reply, from, question: question.seq }, approved);
    yield* pipe.write(async () => options.generate(request), stop.signal);
  }

  const routes: ReplyRoutes = {
    async startReply(...args) {
      const sent = await parley.startReply(...args);
      reply = sent.seq;
      return sent;
    },
    // The pipe ends a stopped reply itself, after its calls.
    async appendReply(...args) {
      const appended = await parley.appendReply(...args);
      if (appended.stop) stop.abort();
      return { ...appended, stop: false };
    },
    finishReply: (...args) => parley.finishReply(...args),
  };
  const message = { from, reply_to: question.seq, markdown: true, metadata: { "parley.run": run } };
  try {
    await new ReplyWriter(routes, conversation).write(parts(), message, { idempotencyKey: run.key });
  } catch (error) {
    if (error instanceof ParleyError && error.code === "number_reused" && !reply) return;
    throw error;
  } finally {
    stop.abort();
  }
  // Not after a failure, whose mark any edit would clear.
  if (pipe?.sources.length) await parley.editAnyMessage(conversation, reply, { card: { type: "parley.sources", sources: pipe.sources } });
}
