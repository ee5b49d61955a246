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

/**
 * Yields what `read` returns, at once and again if it is another object after `listen` has reported a change.
 * It ends when the client stops.
 */
export async function* snapshots<T>(
  client: Client,
  signal: AbortSignal,
  listen: (changed: () => void) => (() => void)[],
  read: () => T | Promise<T>,
): AsyncIterable<T> {
  let previous: T | undefined;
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
        const value = await read();
        if (value !== previous) yield (previous = value);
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

export function streamMethods(
  client: Client,
): Pick<AdaptedApi, "events" | "subscribe" | "conversationChanges" | "draftLists" | "encryption.accounts"> {
  return {
    events() {
      return eventsOf(client, this.signal, () => true);
    },
    subscribe(id) {
      client.subscribe(id, () => {})(); // throws for an invalid ID
      const plain = client.conversation(id)?.id ?? plainId(id);
      return eventsOf(client, this.signal, (event) => "id" in event && event.id === plain);
    },
    async *conversationChanges() {
      const listen = (changed: () => void) => [client.on("conversation", changed), client.on("gone", changed)];
      let known = new Set<Conversation>();
      for await (const list of snapshots(client, this.signal, listen, () => client.conversations())) {
        yield { changed: list.filter((c) => !known.has(c)), order: list.map((c) => c.id) };
        known = new Set(list);
      }
    },
    draftLists(id) {
      return snapshots(
        client,
        this.signal,
        (changed) => [client.subscribe(id, changed)],
        () => client.drafts(id),
      );
    },
    "encryption.accounts"() {
      return snapshots(
        client,
        this.signal,
        (changed) => [client.encryption.onAccount(changed)],
        () => client.encryption.account(),
      );
    },
  };
}
