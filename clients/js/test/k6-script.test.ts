// Runs the manual's k6 script against a real server. It runs in Node, so this checks its use of the protocol, but not of k6.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { WebSocket } from "ws";
import { Parley } from "./parley.js";
import { until } from "./wait.js";

type Params = { headers: Record<string, string> };
type Options = { iterations: number; thresholds: Record<string, string[]> };

const page = readFileSync(process.env.PARLEY_JS + "../../docs/start/minimal-client.md", "utf8");
const source = /## Load testing with k6\n[^]*?```js\n([^]*?)```/.exec(page)?.[1] ?? assert.fail("the page has no k6 script");

/** Returns the parts of k6's modules that the script imports, and what they record. */
function standIns() {
  const samples: Record<string, number[]> = {};
  const sockets: WebSocket[] = [];
  class Metric {
    constructor(readonly name: string) {}
    add(value: number) {
      (samples[this.name] ??= []).push(value);
    }
  }
  class Socket extends WebSocket {
    constructor(url: string, _protocols: null, { headers }: Params) {
      super(url, headers["Sec-WebSocket-Protocol"], { headers }); // ws accepts only a subprotocol that it was given as an argument
      sockets.push(this);
    }
  }
  async function asyncRequest(method: string, url: string, body: string, { headers }: Params) {
    const fields = (await (await fetch(url, { method, body, headers })).json()) as Record<string, unknown>;
    return { json: (name: string) => fields[name] };
  }
  return { samples, sockets, imports: { http: { asyncRequest }, Counter: Metric, Trend: Metric, WebSocket: Socket } };
}

await test("the k6 script meets its threshold", async (t) => {
  const parley = await Parley.start();
  t.after(() => parley.stop());
  const { samples, sockets, imports } = standIns();
  const script = source
    .replace(/^import .*/gm, "")
    .replace("export const options =", "exported.options =")
    .replace("export default", "exported.run =")
    .replaceAll("127.0.0.1:8080", parley.address);
  function load(vu: number) {
    const exported = {} as { options: Options; run: () => Promise<void> };
    runInNewContext(script, { ...imports, console, exported, __VU: vu });
    return exported;
  }

  const { iterations, thresholds } = load(0).options;
  await Promise.all(Array.from({ length: iterations }, (_, i) => load(i + 1).run()));
  await until("all users have finished", () => sockets.every((socket) => socket.readyState === WebSocket.CLOSED));
  assert.equal(thresholds["acknowledged"]?.[0], `count==${samples["acknowledged"]?.length}`);
  assert.equal(samples["send_to_ack"]?.filter(Number.isFinite).length, 1000);
});
