import { pause } from "../core/clock.js";
import type { Core } from "../core/core.js";
import type { Session } from "../core/session.js";
import type { AccountState } from "./account.js";
import type { BaseContext, Rooms } from "./base-context.js";
import { pinReported } from "./boundary.js";
import { Identity } from "./identity.js";
import { Keys } from "./keys.js";
import { Lists } from "./lists.js";
import { Reader } from "./reader.js";
import type { Room } from "./room.js";
import { ignorePermanent, Server, type Http } from "./server.js";
import type { Vault } from "./vault.js";

const syncPoll = 50;

/** What the app has chosen. */
export interface Choices {
  readonly resendToUnverified: boolean;
  readonly http: Http;
}

/** Context is what the layer's operations share during one session. */
export class Context implements BaseContext {
  readonly server: Server;
  readonly keys: Keys;
  readonly identity = new Identity(this);
  readonly lists = new Lists(this);
  readonly core: Core;
  readonly vault: Vault;
  readonly me: string;
  /** Called when an archive has brought messages. */
  onImported: () => void = () => {};

  constructor(
    readonly account: AccountState,
    session: Session,
    readonly rooms: Rooms,
    readonly options: Choices,
  ) {
    const { core, vault } = account;
    [this.core, this.vault] = [core, vault];
    this.server = new Server(session, options.http, core.clock, (time, delay) => {
      if (core.session === session) core.timeIs(time);
      vault.onClock(vault.clock.heard(time, delay));
    });
    this.keys = new Keys(vault, this.server, () => this.#readAll());
    this.me = core.meta.user;
  }

  /** Resolves once the core knows all conversations. */
  async synced(): Promise<void> {
    const { session } = this.server;
    while (!session.synced) {
      if (!session.open) throw new Error("connection closed");
      await pause(syncPoll);
    }
  }

  async #readAll(): Promise<void> {
    await this.synced();
    const unread = this.rooms.all().filter((room) => !room.r.gone && !this.isCurrent(room));
    const results = await Promise.allSettled(unread.map((room) => this.rooms.run(room, () => this.catchUp(room)).catch(ignorePermanent)));
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  reader(room: Room): Reader {
    return new Reader(room, this.server, this.lists, this.me);
  }

  /** Whether the room has read every entry of the group log of which the core has heard. */
  isCurrent(room: Room): boolean {
    const { entries } = room.live(this.server);
    const heard = this.core.conversations.get(room.id)?.r.groupEntries ?? 0;
    return (
      room.r.incarnation === this.server.incarnation &&
      (entries >= 0 || this.server.session.synced) &&
      heard <= Math.max(entries, room.r.entry)
    );
  }

  async catchUp(room: Room): Promise<void> {
    const { groupEntries = 0, last = 0 } = this.core.conversations.get(room.id)?.r ?? {};
    await this.reader(room).catchUp();
    Object.assign(room.live(this.server), { entries: groupEntries, last });
  }

  /** Reads the conversation's state, passes it to the core, and returns whether the user is a member. */
  async readState(room: Room): Promise<boolean> {
    const state = await this.server.ask({ state: { conversation: room.conversation } }, "state");
    if (this.core.session === this.server.session) this.core.inbox.state(this.server.session, state);
    pinReported(room, state);
    return !state.left;
  }
}
