// The streams of NativeApi. Each computes an item only when its consumer asks, so what waits stays bounded.
import type { AnyEvent, Conversation } from "../api.js";
import type { Client } from "../client.js";
import { plainId } from "../ids.js";
import type { AdaptedApi } from "./native-api.js";
import type { Event } from "./native-types.js";

/** Collects events from this moment, and not from the first `next`. */
function eventsOf(client: Client, signal: AbortSignal, wanted: (event: AnyEvent) => boolean): AsyncIterable<Event> {
  const events = client.events();
  signal.addEventListener("abort", () => void events.return!());
  return (async function* () {
    for await (const event of events) if (event.type !== "leader" && wanted(event)) yield event;
  })();
}

/** Yields at once, and again if `listen` has reported a change since. It ends when the client stops. */
async function* changes(client: Client, signal: AbortSignal, listen: (changed: () => void) => (() => void)[]): AsyncIterable<void> {
  let dirty = true;
  let wake = () => {};
  const stops = listen(() => {
    dirty = true;
    wake();
  });
  stops.push(client.on("connection", () => wake()));
  signal.addEventListener("abort", () => wake());
  try {
    while (!signal.aborted) {
      if (dirty) {
        dirty = false;
        yield;
      } else if (client.connection.status === "stopped") {
        return;
      } else {
        await new Promise<void>((resolve) => (wake = resolve));
      }
    }
  } finally {
    for (const stop of stops) stop();
  }
}

export function streamMethods(client: Client): Pick<AdaptedApi, "events" | "subscribe" | "conversationChanges" | "draftLists" | "encryption.accounts"> {
  return {
    events() {
      return eventsOf(client, this.signal, () => true);
    },
    subscribe(id) {
      client.subscribe(id, () => {})(); // throws for an invalid ID
      const plain = plainId(id);
      return eventsOf(client, this.signal, (event) => "id" in event && event.id === plain);
    },
    async *conversationChanges() {
      let previous: readonly Conversation[] | undefined;
      for await (const _ of changes(client, this.signal, (changed) => [client.on("conversation", changed), client.on("gone", changed)])) {
        const list = client.conversations();
        if (list === previous) continue;
        const known = new Set(previous);
        previous = list;
        yield { changed: list.filter((c) => !known.has(c)), order: list.map((c) => c.id) };
      }
    },
    async *draftLists(id) {
      let previous;
      for await (const _ of changes(client, this.signal, (changed) => [client.subscribe(id, changed)])) {
        const drafts = client.drafts(id);
        if (drafts !== previous) yield (previous = drafts);
      }
    },
    async *"encryption.accounts"() {
      for await (const _ of changes(client, this.signal, (changed) => [client.encryption.onAccount(changed)])) yield await client.encryption.account();
    },
  };
}
