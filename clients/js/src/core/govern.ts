import type { Invitation, Invited, Member, Policy, Role } from "../api.js";
import { invalidResponse, noEncryption, ParleyError } from "../errors.js";
import { invitationView, invitedView, memberView, noPolicy, roleNumber } from "../views.js";
import { fromHex, toHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import type { Asker } from "./ask.js";
import { now, pause } from "./clock.js";
import type { Core } from "./core.js";
import { roomDraftLasts } from "./outbox.js";

type Needs = Pick<Core, "committed" | "conversations" | "gate" | "inbox" | "meta" | "names" | "o" | "outbox" | "pulls" | "put" | "session" | "store">;

/** What a tab may ask for to make conversations, and to change who belongs and what they are. */
export function governCalls(core: Needs, asker: Asker) {
  /** Takes over the conversation that an answer brings, and returns its id. */
  async function made(m: wire.ServerMessage): Promise<string> {
    const s = core.session;
    if (!m.state) throw invalidResponse();
    const id = toHex(m.state.conversation);
    // A session whose server goes away ends with its last reply.
    if (s) core.inbox.state(s, m.state);
    else if (!core.meta.restoring) core.inbox.takeState(id, m.state);
    await core.committed();
    if (core.conversations.get(id)?.stated !== true) throw new ParleyError("unavailable", "the server was restored from a backup or recovered from a power failure");
    return id;
  }

  async function sendDescribe(id: string, change: Init<wire.Describe>): Promise<void> {
    await asker.ask({ describe: { conversation: fromHex(id), ...change } }, true);
  }

  async function changeMembers(id: string, add: readonly string[], remove: readonly string[], shareHistory?: boolean): Promise<void> {
    await asker.ask({ changeMembers: { conversation: fromHex(id), add, remove, shareHistory } }, false);
  }

  async function join(request: Init<wire.Join>, visiting: boolean): Promise<string> {
    const id = await made(await asker.ask({ join: request }, true));
    const v = core.conversations.get(id);
    if (v && !!v.r.visiting !== visiting) {
      v.r.visiting = visiting;
      core.put(v);
    }
    return id;
  }

  return {
    changeMembers,

    async createDirect(peer: string, metadata?: string): Promise<string> {
      const stored = !core.session && [...core.conversations.values()].find(({ r }) => r.kind === wire.CONVERSATION_DIRECT && !r.left && peer && r.members[0]?.user === peer);
      if (stored && (await asker.unreachable())) return stored.r.id;
      return made(await asker.ask({ create: { peer, metadata } }, true));
    },

    /** The key makes a retry safe. */
    async createGroup(title: string, members: readonly string[], key: string, metadata?: string, openHistory?: boolean): Promise<string> {
      return made(await asker.ask({ create: { title, members, key, metadata, openHistory } }, true));
    },

    async createChannel(title: string, key: string, metadata?: string): Promise<string> {
      return made(await asker.ask({ create: { title, channel: true, key, metadata } }, true));
    },

    async findConversation(externalId: string): Promise<string> {
      return made(await asker.ask({ state: { externalId } }, true));
    },

    async readState(id: string): Promise<void> {
      await made(await asker.ask({ state: { conversation: fromHex(id) } }, true));
    },

    async join(code: string): Promise<string> {
      return join({ code }, false);
    },

    async joinRoom(externalId: string, visit: boolean): Promise<string> {
      const known = [...core.conversations.values()].find(({ r }) => r.externalId === externalId && !r.left);
      if (visit && known && !known.r.controls?.frozenByBackend) return known.r.id;
      // The sync may not have brought the room yet. A closed room may be stored from before the user was erased.
      const found = visit && (known || !core.session?.synced) && await asker.ask({ state: { externalId } }, true).catch(() => undefined);
      return found && !found.state?.left ? made(found) : join({ externalId }, visit);
    },

    async endVisit(id: string): Promise<void> {
      const deadline = now() + roomDraftLasts;
      const sending = () => [...core.outbox.drafts.values()].some(({ r }) => r.conversation === id && r.status === "queued");
      while (core.session && sending() && now() < deadline) await pause(100);
      const r = core.conversations.get(id)?.r;
      if (r?.visiting && r.role === wire.ROLE_MEMBER) await changeMembers(id, [], [core.meta.user]);
    },

    async changeBans(id: string, change: Init<wire.ChangeMembers>): Promise<void> {
      await asker.inTurn("control " + id, () => asker.ask({ changeMembers: { ...change, conversation: fromHex(id) } }, false));
    },

    async block(user: string, blocked: boolean): Promise<string> {
      let id = "";
      await asker.inTurn("block " + user, async () => (id = await made(await asker.ask({ block: { user, off: !blocked } }, true))));
      return id;
    },

    async rename(id: string, title: string): Promise<void> {
      await asker.ask({ rename: { conversation: fromHex(id), title } }, true);
    },

    async description(id: string): Promise<string> {
      const m = await asker.ask({ state: { conversation: fromHex(id) } }, true);
      return m.state?.description ?? "";
    },

    async describe(id: string, change: { readonly description?: string; readonly picture?: string; readonly metadata?: string | undefined }): Promise<void> {
      await sendDescribe(id, change);
    },

    /** Turns encryption on. Content waits until the outcome is known. */
    async encrypt(id: string): Promise<void> {
      const { gate, o, outbox } = core;
      if (!o.encryption) throw noEncryption();
      if (!core.session && core.conversations.get(id)?.r.encryptedSince && (await asker.unreachable())) return;
      let done!: () => void;
      gate.turning.set(id, new Promise((resolve) => (done = resolve)));
      try {
        await sendDescribe(id, { encrypt: true });
        gate.pins.add(id);
        await made(await asker.ask({ state: { conversation: fromHex(id) } }, true));
        if (!core.conversations.get(id)?.r.encryptedSince) throw invalidResponse();
        // This device creates the group without delay. If the layer fails to load, it does so later.
        gate.load().then((layer) => core.session && layer.ready(core.session, id), () => {});
      } finally {
        gate.turning.delete(id);
        done();
        outbox.pump();
      }
    },

    /** The protocol replaces a whole policy. Calls therefore take turns, and each starts from the server's copy, not the device's. */
    async govern(id: string, change: Partial<Policy>): Promise<void> {
      await asker.inTurn("govern " + id, async () => {
        await made(await asker.ask({ state: { conversation: fromHex(id) } }, true));
        await sendDescribe(id, { policy: { ...noPolicy, ...core.conversations.get(id)?.r.policy, ...change } });
      });
    },

    /** It is not repeated after a lost reply, because that could undo another admin's change. Neither is `silence`. */
    async control(id: string, change: Init<wire.Control>): Promise<void> {
      await asker.inTurn("control " + id, () => asker.ask({ control: { ...change, conversation: fromHex(id) } }, false));
    },

    async silence(id: string, user: string, until: number): Promise<void> {
      await asker.inTurn("control " + id, () => asker.ask({ silence: { conversation: fromHex(id), user, until } }, false));
      const v = core.conversations.get(id);
      if (!v?.r.membersKnown) return;
      v.membersStale = true;
      core.pulls.want(v);
    },

    async setTimer(id: string, timer: number): Promise<void> {
      await sendDescribe(id, { timer });
    },

    async leave(id: string): Promise<void> {
      await changeMembers(id, [], [core.meta.user]);
    },

    async setRole(id: string, user: string, role: Role): Promise<void> {
      await asker.ask({ setRole: { conversation: fromHex(id), user, role: roleNumber(role) } }, true);
    },

    async members(id: string): Promise<Member[]> {
      const { session, store, conversations, meta: { user } } = core;
      const r = conversations.get(id)?.r;
      const stored = store.sideRecords && r && !r.left && (r.membersKnown || r.kind === wire.CONVERSATION_DIRECT);
      if (!session && stored && (await asker.unreachable())) {
        const [profile] = await core.names.known([user]);
        const own = { user, name: "", picture: "", ...profile, role: r.role, delivered: r.delivered, read: r.read };
        return [own, ...r.members].filter((member) => member.role).map(memberView);
      }
      const m = await asker.ask({ members: { conversation: fromHex(id) } }, true);
      if (!m.members) return [];
      const v = core.conversations.get(id);
      if (v) {
        core.inbox.takeMembers(v, m.members);
        await core.committed();
      }
      return m.members.members.map(memberView);
    },

    /** After "interrupted" there may be a code that nobody knows. */
    async invite(id: string, expires: number, uses: number): Promise<Invitation> {
      const m = await asker.ask({ invite: { conversation: fromHex(id), expires, uses } }, false);
      const made = m.invites?.invites[0];
      if (!made) throw invalidResponse();
      return invitationView(made);
    },

    async invitations(id: string): Promise<Invitation[]> {
      const m = await asker.ask({ invites: { conversation: fromHex(id) } }, true);
      return (m.invites?.invites ?? []).map(invitationView);
    },

    async takeBackInvitation(code: string): Promise<void> {
      await asker.ask({ takeBackInvite: { code } }, true);
    },

    async lookAtInvitation(code: string): Promise<Invited> {
      const m = await asker.ask({ lookAtInvite: { code } }, true);
      if (!m.invited) throw invalidResponse();
      return invitedView(m.invited);
    },
  };
}
