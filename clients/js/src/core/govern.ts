import type { Invitation, Invited, Member, Policy, Role } from "../api.js";
import { noEncryption, ParleyError, reasonOf } from "../errors.js";
import { invitationView, invitedView, memberView, noPolicy, roleNumber } from "../views.js";
import { fromHex, toHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { Asker, onlineWait } from "./ask.js";
import { now, pause } from "./clock.js";
import type { DeviceCalls, Layer, LayerCalls } from "./layer.js";

/** How long a logout waits until the marks are confirmed. */
const logOutMarksWait = 3_000;

/** What a tab may ask for to make conversations, and to change who belongs and what they are. */
export class GovernCalls extends Asker {
  async createDirect(peer: string, metadata?: string): Promise<string> {
    return this.#made(await this.ask({ create: { peer, metadata } }, true));
  }

  /** The key makes a retry safe. A tab that runs an older SDK sends none. */
  async createGroup(title: string, members: readonly string[], key?: string, metadata?: string, openHistory?: boolean): Promise<string> {
    return this.#made(await this.ask({ create: { title, members, key, metadata, openHistory } }, !!key));
  }

  async createChannel(title: string, key?: string, metadata?: string): Promise<string> {
    return this.#made(await this.ask({ create: { title, channel: true, key, metadata } }, !!key));
  }

  async findConversation(externalId: string): Promise<string> {
    return this.#made(await this.ask({ state: { externalId } }, true));
  }

  async join(code: string): Promise<string> {
    return this.#made(await this.ask({ join: { code } }, true));
  }

  async block(user: string, blocked: boolean): Promise<string> {
    return this.#made(await this.ask({ block: { user, off: !blocked } }, true));
  }

  /** Takes over the conversation that an answer brings, and returns its id. */
  async #made(m: wire.ServerMessage): Promise<string> {
    const { core } = this;
    const s = core.session;
    if (!m.state || !s) throw new ParleyError("unavailable", "invalid server message");
    const id = toHex(m.state.conversation);
    core.inbox.state(s, m.state);
    await core.committed();
    if (core.conversations.get(id)?.stated !== true) throw new ParleyError("unavailable", "the server was restored from a backup or recovered from a power failure");
    return id;
  }

  async rename(id: string, title: string): Promise<void> {
    await this.ask({ rename: { conversation: fromHex(id), title } }, true);
  }

  async description(id: string): Promise<string> {
    const m = await this.ask({ state: { conversation: fromHex(id) } }, true);
    return m.state?.description ?? "";
  }

  async describe(id: string, change: { readonly description?: string; readonly picture?: string; readonly metadata?: string | undefined }): Promise<void> {
    await this.#describe(id, change);
  }

  /** Turns encryption on. Content waits until the outcome is known. */
  async encrypt(id: string): Promise<void> {
    const { gate, o, outbox } = this.core;
    if (!o.encryption) throw noEncryption();
    let done!: () => void;
    gate.turning.set(id, new Promise((resolve) => (done = resolve)));
    try {
      await this.#describe(id, { encrypt: true });
      gate.pins.add(id);
      await this.#made(await this.ask({ state: { conversation: fromHex(id) } }, true));
      if (!this.core.conversations.get(id)?.r.encryptedSince) throw new ParleyError("unavailable", "invalid server message");
      // This device creates the group without delay. If the layer fails to load, it does so later.
      gate.load().then((layer) => this.core.session && layer.ready(this.core.session, id), () => {});
    } finally {
      gate.turning.delete(id);
      done();
      outbox.pump();
    }
  }

  async encryption(name: keyof LayerCalls, id: string, ...args: unknown[]): Promise<unknown> {
    if ((name === "openFile" || name === "fileKeys") && !this.core.gate.pins.has(id)) return undefined;
    return this.#layer((layer) => (layer.calls[name] as (...args: unknown[]) => Promise<unknown>)(id, ...args), id);
  }

  async account(name: keyof DeviceCalls, call: string, argument: string): Promise<unknown> {
    return this.#layer((layer) => layer.devices[name](call, argument));
  }

  /** Calls the encryption layer. Its errors are of its own bundle's classes. */
  async #layer(call: (layer: Layer) => Promise<unknown>, id?: string): Promise<unknown> {
    const { gate, o } = this.core;
    this.core.usable();
    if (!o.encryption) throw noEncryption();
    if (id && !gate.pins.has(id)) throw new ParleyError("bad_request", `conversation ${id} is not encrypted`);
    try {
      return await call(await gate.load());
    } catch (e) {
      const { code, retryAfter, reason, group } = e as ParleyError;
      throw new ParleyError(retryAfter === undefined ? "unavailable" : code, reasonOf(e), { cause: e, reason, group });
    }
  }

  /** Does everything of a logout that needs the server. */
  async logOut(force: boolean): Promise<void> {
    const { core } = this;
    const unsent = (...statuses: string[]) => [...core.outbox.drafts.values()].filter((d) => statuses.includes(d.r.status)).length +
      core.changes.size + Number(core.files.busy);
    if (force && !core.session) return;
    for (const end = now() + onlineWait; now() < end && (unsent("queued") > 0 || core.gate.layer?.reporting); ) {
      core.usable();
      await pause(20, () => {});
    }
    const count = unsent("queued", "failed");
    if (count > 0 && !force) {
      throw new ParleyError(
        "unavailable", `drafts that are not sent: ${count}; send or discard them, or force the logout`, { reason: "unsent" },
      );
    }
    await this.#confirmMarks(force);
    // A server of 0.2.0 has nothing to withdraw from.
    const tolerate = (e: ParleyError) =>
      (force || e.code === "unsupported" || e.code === "bad_request" && !e.reason ? undefined : Promise.reject(e));
    try {
      if (core.o.encryption) await this.account("leave", "logout", force ? "force" : "").catch(tolerate);
      await this.ask({ withdrawDevice: {} }, true).catch(tolerate);
    } catch (e) {
      await this.account("stay", "logout", "").catch(() => {});
      throw e;
    }
  }

  /**
   * Waits for a moment until the server has confirmed all marks, because no later session will resend them. The moment starts
   * once there is a session. Without one it fails as the withdrawal would.
   */
  async #confirmMarks(force: boolean): Promise<void> {
    const { core } = this;
    for (let end = Infinity; now() < end; ) {
      const offline = !core.session?.open;
      if (offline) core.marks.reset();
      for (const v of core.conversations.values()) core.marks.due(v);
      if (offline && (force || !core.marks.waiting)) return;
      const s = await core.online(onlineWait);
      end = Math.min(end, now() + logOutMarksWait);
      core.marks.send(s, true);
      if (!core.marks.waiting && s.acknowledging === 0) return;
      await pause(20, () => {});
    }
  }

  /** The protocol replaces a whole policy. Calls therefore take turns, and each starts from the server's copy, not the device's. */
  async govern(id: string, change: Partial<Policy>): Promise<void> {
    await this.inTurn("govern " + id, async () => {
      await this.#made(await this.ask({ state: { conversation: fromHex(id) } }, true));
      await this.#describe(id, { policy: { ...noPolicy, ...this.core.conversations.get(id)?.r.policy, ...change } });
    });
  }

  /** It is not repeated after a lost reply, because that could undo another admin's change. Neither is `silence`. */
  async control(id: string, change: Init<wire.Control>): Promise<void> {
    await this.inTurn("control " + id, () => this.ask({ control: { ...change, conversation: fromHex(id) } }, false));
  }

  async silence(id: string, user: string, until: number): Promise<void> {
    await this.inTurn("control " + id, () => this.ask({ silence: { conversation: fromHex(id), user, until } }, false));
    const v = this.core.conversations.get(id);
    if (!v?.r.membersKnown) return;
    v.membersStale = true;
    this.core.pulls.want(v);
  }

  async setTimer(id: string, timer: number): Promise<void> {
    await this.#describe(id, { timer });
  }

  async #describe(id: string, change: Init<wire.Describe>): Promise<void> {
    await this.ask({ describe: { conversation: fromHex(id), ...change } }, true);
  }

  async changeMembers(id: string, add: readonly string[], remove: readonly string[], shareHistory?: boolean): Promise<void> {
    await this.ask({ changeMembers: { conversation: fromHex(id), add, remove, shareHistory } }, false);
  }

  async leave(id: string): Promise<void> {
    await this.changeMembers(id, [], [this.core.meta.user]);
  }

  async setRole(id: string, user: string, role: Role): Promise<void> {
    await this.ask({ setRole: { conversation: fromHex(id), user, role: roleNumber(role) } }, true);
  }

  async members(id: string): Promise<Member[]> {
    const { session, store, conversations, meta: { user } } = this.core;
    const r = conversations.get(id)?.r;
    const stored = store.sideRecords && r && !r.left && (r.membersKnown || r.kind === wire.CONVERSATION_DIRECT);
    if (!session && stored && (await this.unreachable())) {
      const [profile] = await this.core.names.known([user]);
      const own = { user, name: "", picture: "", ...profile, role: r.role, delivered: r.delivered, read: r.read };
      return [own, ...r.members].filter((member) => member.role).map(memberView);
    }
    const m = await this.ask({ members: { conversation: fromHex(id) } }, true);
    if (!m.members) return [];
    const v = this.core.conversations.get(id);
    if (v) {
      this.core.inbox.takeMembers(v, m.members);
      await this.core.committed();
    }
    return m.members.members.map(memberView);
  }

  // Invitations

  /** After "interrupted" there may be a code that nobody knows. */
  async invite(id: string, expires: number, uses: number): Promise<Invitation> {
    const m = await this.ask({ invite: { conversation: fromHex(id), expires, uses } }, false);
    const made = m.invites?.invites[0];
    if (!made) throw new ParleyError("unavailable", "invalid server message");
    return invitationView(made);
  }

  async invitations(id: string): Promise<Invitation[]> {
    const m = await this.ask({ invites: { conversation: fromHex(id) } }, true);
    return (m.invites?.invites ?? []).map(invitationView);
  }

  async takeBackInvitation(code: string): Promise<void> {
    await this.ask({ takeBackInvite: { code } }, true);
  }

  async lookAtInvitation(code: string): Promise<Invited> {
    const m = await this.ask({ lookAtInvite: { code } }, true);
    if (!m.invited) throw new ParleyError("unavailable", "invalid server message");
    return invitedView(m.invited);
  }
}
