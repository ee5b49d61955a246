import type { Core } from "../core/core.js";
import type { Session } from "../core/session.js";
import { pinReported } from "./boundary.js";
import { Keys } from "./keys.js";
import { Reader } from "./reader.js";
import type { Room } from "./room.js";
import { Server } from "./server.js";
import type { Vault } from "./vault.js";

/** Context is what the layer's operations share during one session. */
export class Context {
  readonly server: Server;
  readonly keys: Keys;
  readonly me: string;

  constructor(readonly core: Core, vault: Vault, session: Session) {
    this.server = new Server(session);
    this.keys = new Keys(vault, this.server);
    this.me = core.meta.user;
  }

  reader(room: Room): Reader {
    return new Reader(room, this.server, this.me);
  }

  /** Whether the room has read every entry of the group log of which the core has heard. */
  isCurrent(room: Room): boolean {
    const { entries } = room.live(this.server);
    const heard = this.core.conversations.get(room.id)?.r.groupEntries ?? 0;
    return room.r.incarnation === this.server.incarnation && (entries >= 0 || this.server.session.synced) && heard <= Math.max(entries, room.r.entry);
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
