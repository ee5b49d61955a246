// A device that counts its traffic and the reads of its store.
import { MemoryStore, type Timeline, type TimelineOptions } from "../src/index.js";
import { encode } from "../src/wire/codec.js";
import type * as wire from "../src/wire/schema.js";
import { Device } from "./encrypted.js";
import { until } from "./wait.js";

export interface Cost {
  requests: number;
  /** In both directions, uncompressed. */
  bytes: number;
  /** Records that were read from the store. */
  reads: number;
}

class MeteredStore extends MemoryStore {
  reads = 0;

  override async load() {
    const saved = await super.load();
    this.reads += saved.conversations.length;
    return saved;
  }

  override async messages(...range: Parameters<MemoryStore["messages"]>) {
    const page = await super.messages(...range);
    this.reads += Math.max(page.length, 1);
    return page;
  }
}

export class MeteredDevice extends Device {
  override store = new MeteredStore();
  readonly #traffic = { requests: 0, bytes: 0 };
  readonly #unanswered = new Set<number>();
  readonly #watchers = new Set<(q: wire.Request) => void>();

  // `idle` and the connection's watchdog make requests that depend on time, so those do not count.
  override outgoing = (q: wire.Request): void => {
    if (q.badge || q.acknowledge?.marks.length === 0) return;
    if (q.id) this.#unanswered.add(q.id);
    this.#traffic.requests++;
    this.#traffic.bytes += encode("proto", "Request", q).length;
    for (const watcher of this.#watchers) watcher(q);
  };

  override incoming = (m: wire.ServerMessage): wire.ServerMessage[] => {
    if (m.welcome) this.#unanswered.clear();
    if (this.#unanswered.delete(m.replyTo) || !m.replyTo) this.#traffic.bytes += encode("proto", "ServerMessage", m).length;
    return [m];
  };

  /** Returns a function that returns the cost from now on. */
  meter(): () => Cost {
    const { requests, bytes } = this.#traffic;
    const { reads } = this.store;
    return () => ({ requests: this.#traffic.requests - requests, bytes: this.#traffic.bytes - bytes, reads: this.store.reads - reads });
  }

  /** Resolves when the next matching request leaves. */
  sends(matches: (q: wire.Request) => unknown): Promise<void> {
    return new Promise((resolve) => {
      const watcher = (q: wire.Request) => matches(q) && this.#watchers.delete(watcher) && resolve();
      this.#watchers.add(watcher);
    });
  }

  /** Waits until a round trip passes without any other request. */
  async idle(): Promise<void> {
    await until("idle", async () => {
      if (this.#unanswered.size > 0 || this.c.connection.status !== "online") return false;
      const cost = this.meter();
      await this.c.badge();
      return cost().requests === 0;
    });
  }

  /** Opens a chat as the messenger does. */
  async timeline(id: string, options?: TimelineOptions): Promise<Timeline> {
    const timeline = this.c.timeline(id, { pageSize: 16, collapseThreads: true, ...options });
    await until("loaded", () => !timeline.state.loading);
    return timeline;
  }
}
