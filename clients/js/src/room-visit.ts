import type { ConversationId, Failure } from "./api.js";
import type { Client } from "./client.js";
import { backoff } from "./core/clock.js";
import { visits, type Visiting } from "./room.js";

/** The state of a visit. It has neither field until the first join has ended. */
export interface RoomVisitState {
  /** The room. It stays set after the user has left or was removed: see `Conversation.left`. */
  readonly id?: ConversationId;
  /** Why the user cannot join, such as `bad_invite` for a missing or private room, or `not_allowed` after a ban. */
  readonly error?: Failure;
}

/** A user's stay in a room, from `visitRoom`. */
export interface RoomVisit {
  /** Leaves the room, unless the user followed it before. It never rejects. */
  close(): Promise<void>;
}

const temporary = ["network", "interrupted", "overloaded", "stopping", "unavailable", "disk_full"];

/**
 * Keeps the user in a public room until the visit or the client is closed. It joins again if another tab or device leaves,
 * but not after a removal, a ban or this client's `leave`. Temporary failures are retried.
 */
export function visitRoom(client: Client, externalId: string, changed: (state: RoomVisitState) => void): RoomVisit {
  return new Visit(client, externalId, changed);
}

class Visit implements Visiting {
  readonly #stops: (() => void)[];
  #id: ConversationId | undefined;
  /** False after a refusal, and after the user's own `leave`. */
  #wanted = true;
  #joining: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #failures = 0;
  #retry: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly client: Client,
    private readonly externalId: string,
    private readonly changed: (state: RoomVisitState) => void,
  ) {
    visits.set(client, (visits.get(client) ?? new Set()).add(this));
    this.#stops = (["connection", "conversation", "gone"] as const).map((name) => client.on(name, () => this.#check()));
    this.#check();
  }

  leaving(id: ConversationId): void {
    if (id === this.#id) this.#wanted = false;
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#leave());
  }

  /** Joins only after a sync, which shows whether the user follows the room already. */
  #check(): void {
    if (!this.#wanted || this.#joining || this.#retry || this.#closing || this.client.connection.status !== "online") return;
    const room = this.#id && this.client.conversation(this.#id);
    if (room && (!room.left || room.removed)) return;
    this.#joining = this.#join().then((state) => {
      this.#joining = undefined;
      if (this.#closing) return;
      // The pause also limits how often a device can make this one join again.
      this.#retry = setTimeout(() => {
        this.#retry = undefined;
        this.#check();
      }, backoff(this.#failures));
      if (state) queueMicrotask(() => this.changed(state));
    });
  }

  /** Returns undefined after a temporary failure. */
  async #join(): Promise<RoomVisitState | undefined> {
    try {
      this.#id = (await this.client.joinRoom(this.externalId, { visit: true })).id;
      this.#failures = 0;
      return { id: this.#id };
    } catch (e) {
      const { code, message } = e as Failure;
      this.#failures++;
      if (temporary.includes(code)) return undefined;
      this.#wanted = false;
      return { error: { code, message } };
    }
  }

  async #leave(): Promise<void> {
    for (const stop of this.#stops) stop();
    clearTimeout(this.#retry);
    await this.#joining;
    if (this.#id) await this.client.endVisit(this.#id).catch(() => {});
    visits.get(this.client)?.delete(this);
  }
}
