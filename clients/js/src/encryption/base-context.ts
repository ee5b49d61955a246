import type { AccountState } from "./account.js";
import type { Room } from "./room.js";
import type { Server } from "./server.js";
import type { Vault } from "./vault.js";

/** The layer's encrypted conversations. */
export interface Rooms {
  /** Returns the room of a conversation, which from then on counts as encrypted. */
  get(id: string): Room;
  all(): Room[];
  /** Returns those that were used recently. */
  loaded(): Room[];
  /** Follows up a change that was made outside of `run`. */
  changed(room: Room): void;
  /** Runs a task in a room, follows up what it changed, and resolves once that is durable. */
  run<T>(room: Room, task: () => Promise<T> | T): Promise<T>;
}

/** The part of a session's `Context` that the objects which it creates may use. */
export interface BaseContext {
  readonly account: AccountState;
  readonly rooms: Rooms;
  readonly server: Server;
  readonly vault: Vault;
  readonly me: string;
}
