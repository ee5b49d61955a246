// A client of any OpenAI-compatible chat completions API.
import { setTimeout } from "node:timers/promises";

const { MODEL_URL, MODEL, MODEL_KEY } = process.env;
const timeoutMs = 5 * 60_000;
const attemptsMax = 3;
const retryAfterMaxMs = 60_000;
const lineMax = 1 << 20;

/** Yields the answer's parts, and an empty one for each second of silence, at which a stopped reply ends the request. */
export async function* complete(messages) {
  const controller = new AbortController();
  const parts = request(messages, controller.signal);
  const deadline = Date.now() + timeoutMs;
  try {
    let next = parts.next();
    while (Date.now() < deadline) {
      const result = await Promise.race([next, setTimeout(1000)]);
      if (result?.done) return;
      yield result?.value ?? "";
      if (result) next = parts.next();
    }
    throw new Error(`the model did not finish within ${timeoutMs / 1000} seconds`);
  } finally {
    controller.abort();
  }
}

/** Returns the milliseconds that a response asks to wait, or NaN. `Retry-After` has seconds or a date. */
function retryAfter(response) {
  const value = response.headers.get("Retry-After") ?? "";
  return /^[\d.]+$/.test(value) ? 1000 * value : Math.max(Date.parse(value) - Date.now(), 0);
}

/** Returns the model's response. It repeats the request after a rate limit, a server error or a lost connection. */
async function post(messages, signal) {
  for (let attempt = 1; ; attempt++) {
    const last = attempt === attemptsMax;
    const response = await fetch(`${MODEL_URL.replace(/\/$/, "")}/chat/completions`, {
      method: "POST",
      headers: { "Content-Type": "application/json", ...(MODEL_KEY && { Authorization: `Bearer ${MODEL_KEY}` }) },
      body: JSON.stringify({ model: MODEL, messages, stream: true }),
      signal,
    }).catch((error) => (last ? Promise.reject(error) : undefined));
    if (response?.ok) return response;
    const wait = response ? retryAfter(response) : NaN;
    if (response) {
      const detail = (await response.text()).slice(0, 500);
      const temporary = [408, 429].includes(response.status) || response.status >= 500;
      if (last || !temporary || wait > retryAfterMaxMs) throw new Error(`the model returned HTTP ${response.status}: ${detail}`);
    }
    await setTimeout(Number.isNaN(wait) ? 500 * (attempt + Math.random()) : wait, undefined, { signal });
  }
}

/** Returns what the user should read of a delta: its text or its refusal, but not the model's reasoning. */
function textOfDelta({ content, refusal }) {
  const textOfBlock = (block) => (["text", "refusal"].includes(block.type) ? block[block.type] : "");
  const blocks = [content ?? [], refusal ?? []].flat();
  return blocks.map((block) => (typeof block === "string" ? block : textOfBlock(block))).join("");
}

/** Yields the model's answer in parts. It throws unless the model says that the answer is complete. */
async function* request(messages, signal) {
  const response = await post(messages, signal);
  let unfinished = "";
  for await (const chunk of response.body.pipeThrough(new TextDecoderStream())) {
    const lines = (unfinished + chunk).split(/[\r\n]/);
    unfinished = lines.pop();
    if (unfinished.length > lineMax) throw new Error("the model's response is not a stream of server-sent events");
    for (const line of lines) {
      const data = line.startsWith("data:") && line.slice(5).trim();
      if (!data) continue;
      if (data === "[DONE]") return;
      const { choices, error } = JSON.parse(data);
      if (error) throw new Error(`the model failed: ${JSON.stringify(error)}`);
      const { delta, finish_reason: reason } = choices?.[0] ?? {};
      if (delta) yield textOfDelta(delta);
      if (["length", "content_filter", "error"].includes(reason)) throw new Error(`the model stopped early: ${reason}`);
      if (reason) return;
    }
  }
  throw new Error("the model's stream ended before its answer");
}
