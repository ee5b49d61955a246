// A tab beside a leader of which the test says every word. What needs real locks and pages is
// in browser.test.ts.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryStore } from "../src/index.js";
import { Tabs } from "../src/tabs.js";
import { tokenOf, withFake } from "./fake.js";
import { nextTurn } from "./memory-socket.js";
import { until } from "./wait.js";

type Held = () => unknown;

const channels = new Set<MemoryChannel>();

/** Replaces BroadcastChannel, for whose messages simulated time would not wait. */
class MemoryChannel {
  onmessage?: (e: { data: unknown }) => void;

  constructor(readonly name: string) {
    channels.add(this);
  }

  postMessage(message: unknown): void {
    const data = structuredClone(message);
    for (const other of channels) {
      if (other !== this && other.name === this.name) nextTurn(() => channels.has(other) && other.onmessage?.({ data }));
    }
  }

  close(): void {
    channels.delete(this);
  }
}
Object.assign(globalThis, { BroadcastChannel: MemoryChannel });

test("a tab that is only looked at does not stay behind a leader that is frozen", withFake(async (fake) => {
  // The leader has the lock until it is taken from it.
  const request = async (name: string, o: { steal?: boolean } | Held, held = o as Held) =>
    name.includes(" tab ") || (o as { steal?: boolean }).steal ? held() : new Promise(() => {});
  Object.defineProperty(globalThis, "navigator", { value: { locks: { request } }, configurable: true });

  const leader = new BroadcastChannel("tabs");
  let frozen = false;
  let calls = 0;
  leader.onmessage = (e) => {
    const { kind, from, id } = (e as MessageEvent<{ kind: string; from: string; id?: number }>).data;
    if (frozen) return;
    if (kind === "hello") leader.postMessage({ kind: "snapshot", from: "leader", to: from, patch: {} });
    if (kind === "call") leader.postMessage({ kind: "answer", from: "leader", to: from, id });
    if (kind === "call") calls++;
  };
  const tab = await Tabs.open({
    core: { url: fake.url, token: () => tokenOf("ann"), device: { name: "", platform: "" }, subprotocol: "proto", webSocket: fake.webSocket, messagesMax: 1, catchUpMax: 1 },
    name: "tabs", owner: { user: "ann", tenant: 0 }, makeStore: () => new MemoryStore(),
    told: { replace: () => {}, apply: () => {}, events: () => {} },
  });
  try {
    await until("asked now and then", () => calls === 2);
    assert.equal(tab.leader, false);
    frozen = true;
    await until("leads", () => tab.leader);
  } finally {
    await tab.close();
    leader.close();
  }
}));

for (const name of ["InvalidStateError", "AbortError"]) {
  test(`a lock that is refused with ${name} is requested again only after other tasks have run`, withFake(async (fake) => {
    let refusing = true;
    let refused = 0;
    const request = async (_name: string, o: object | Held, held = o as Held) => {
      if (refusing && ++refused < 100) throw new DOMException("refused", name);
      return held();
    };
    Object.defineProperty(globalThis, "navigator", { value: { locks: { request } }, configurable: true });
    setTimeout(() => (refusing = false));
    const tab = await Tabs.open({
      core: { url: fake.url, token: () => tokenOf("ann"), device: { name: "", platform: "" }, subprotocol: "proto", webSocket: fake.webSocket, messagesMax: 1, catchUpMax: 1 },
      name: "refused", owner: { user: "ann", tenant: 0 }, makeStore: () => new MemoryStore(),
      told: { replace: () => {}, apply: () => {}, events: () => {} },
    });
    const leader = tab.leader;
    await tab.close();
    assert.deepEqual({ refused, leader }, { refused: 2, leader: true }); // the tab's own lock, and the leader's
  }));
}
