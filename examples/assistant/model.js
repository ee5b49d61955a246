// A client of any OpenAI-compatible chat completions API.

const { MODEL_URL, MODEL, MODEL_KEY } = process.env;
const timeoutMs = 5 * 60_000;
const lineMax = 1 << 20;

/** Yields the model's answer in parts. It throws unless the model says that the answer is complete. */
export async function* complete(messages) {
  const response = await fetch(`${MODEL_URL.replace(/\/$/, "")}/chat/completions`, {
    method: "POST",
    headers: { "Content-Type": "application/json", ...(MODEL_KEY && { Authorization: `Bearer ${MODEL_KEY}` }) },
    body: JSON.stringify({ model: MODEL, messages, stream: true }),
    signal: AbortSignal.timeout(timeoutMs),
  });
  if (!response.ok) throw new Error(`the model returned HTTP ${response.status}: ${(await response.text()).slice(0, 500)}`);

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
      yield delta?.content ?? ""; // an empty part keeps the reply open while the model reasons
      if (["length", "content_filter", "error"].includes(reason)) throw new Error(`the model stopped early: ${reason}`);
      if (reason) return;
    }
  }
  throw new Error("the model's stream ended before its answer");
}
