// An assistant that streams Markdown, for tests and screenshots.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { begin, write } from "./browser.mjs";
import { binary } from "./server.mjs";
import { until } from "./wait.mjs";

export const code = `for attempt in range(5):
    if upload("photo.jpg").ok:
        break
    time.sleep(2 ** attempt)  # 1, 2, 4, 8 and 16 seconds`;

export const answer = `## Retry with backoff

Wait **longer each time**, as in [the guide](https://example.com/retries).

| Status | Meaning | Retry |
|---|---|---|
| \`429\` | Too many requests | Yes |
| \`413\` | File too large | No |

\`\`\`python
${code}
\`\`\`

1. Add some *jitter* to each wait.
2. Give up after **five attempts**.`;

/** Asks the assistant a question on a device, and starts its reply. */
export async function ask(server, { page }) {
  const command = ["key", "create", "assistant", "--scope", "users,conversations,messages", "--data", server.data];
  const key = execFileSync(binary, command, { encoding: "utf8", stdio: "pipe" }).trim();
  const headers = { Authorization: `Bearer ${key}`, "Content-Type": "application/json" };
  async function post(path, body) {
    const call = () => fetch(`${server.url}/v1/admin/${path}`, { method: "POST", headers, body: JSON.stringify(body) });
    const response = await until("the key works", call, (r) => r.status !== 401);
    const text = await response.text();
    assert.ok(response.ok, text);
    return JSON.parse(text || "{}");
  }

  await post("users", { users: [{ user: "assistant", name: "Assistant" }] });
  await begin(page, "assistant");
  await write(page, "How should I retry a failed upload?");
  await page.locator('.bubble :is([data-mark="sent"], [data-mark="delivered"])').waitFor();
  const replies = `conversations/${new URL(page.url()).hash.slice(1)}/replies`;
  const start = async () => `${replies}/${(await post(replies, { from: "assistant", markdown: true })).seq}`;
  const reply = await start();
  let offset = 0;
  return {
    async upTo(end) {
      await post(`${reply}/append`, { offset, text: answer.slice(offset, end) });
      offset = end;
    },
    finish: () => post(`${reply}/finish`, { text: answer }),
    another: async (text, failed = false) => post(`${await start()}/finish`, { text, failed }),
  };
}
