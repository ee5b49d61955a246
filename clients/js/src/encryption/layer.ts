import { onlineWait } from "../core/ask.js";
import { now } from "../core/clock.js";
import type { Core } from "../core/core.js";
import type { DeviceCalls, Layer, LayerCalls } from "../core/layer.js";
import type { Session } from "../core/session.js";
import type { EncryptionStatus } from "../encryption-api.js";
import { ParleyError } from "../errors.js";
import { isDirect } from "../ids.js";
import type { Span } from "../store.js";
import { fromHex, toHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { AccountState } from "./account.js";
import { pinReported, screen } from "./boundary.js";
import { isReporting, markable } from "./chores.js";
import type { Rooms } from "./base-context.js";
import { Context, type Choices } from "./context.js";
import { Devices } from "./devices.js";
import { DirectInbox } from "./direct-inbox.js";
import { Expirer, hide, schedule } from "./expiry.js";
import { downloadFile, encryptFile, fileKeysOf, keepUpload, needsKey, typeMax } from "./files.js";
import * as incoming from "./incoming.js";
import { reportMarked } from "./marked.js";
import { forget, hasExpired, recordOf, recordsAt } from "./plaintext.js";
import { closePoll, vote, voters } from "./poll-requests.js";
import { approve, openRequests } from "./resender.js";
import { Room, roomRecord, type RoomRecord } from "./room.js";
import { decrypted, decryptedRanges } from "./search.js";
import { edit, react, send } from "./sender.js";
import { OPAQUE, Refused } from "./server.js";
import { excludedFrom, lackingOf, showTicks } from "./ticks.js";
import { safetyNumberOf, statusOf, updateDevices, updateNotices, verify } from "./trust.js";
import { dropUnseen, showUnseen } from "./unseen.js";
import { Upkeep } from "./upkeep.js";
import type { Vault } from "./vault.js";

/** How many groups stay in the module's memory. */
const loadedMax = 64;

/** The parts that last for one session. */
interface Attached {
  readonly context: Context;
  readonly upkeep: Upkeep;
  readonly inbox: DirectInbox;
}

/** MlsLayer connects the core to the rooms. It lasts until its store or its module fails. */
export class MlsLayer implements Layer {
  readonly #core: Core;
  readonly #vault: Vault;
  readonly #account: AccountState;
  readonly #choices: Choices;
  readonly #devices: Devices;
  readonly devices: DeviceCalls;
  readonly #rooms = new Map<string, Room>();
  /** The rooms that may be loaded, least recently used first. */
  readonly #used = new Set<Room>();
  /** The hashes of files that this layer has encrypted. No other file is uploaded. */
  readonly #sealed = new WeakSet<Uint8Array>();
  #current: Attached | undefined;
  #expirer: Expirer | undefined;
  readonly #access: Rooms = {
    get: (id) => {
      this.#core.gate.pins.add(id);
      return this.#room(id);
    },
    all: () => [...this.#rooms.values()],
    loaded: () => [...this.#used],
    changed: (room) => this.#notify(room),
    run: (room, task) => this.#run(room, task),
  };

  private constructor(account: AccountState, choices: Choices) {
    this.#core = account.core;
    this.#vault = account.vault;
    this.#account = account;
    this.#choices = choices;
    this.#devices = new Devices(account, (s) => this.#attach(s).context);
    this.devices = this.#devices.calls;
  }

  static async open(core: Core, vault: Vault, choices: Choices): Promise<MlsLayer> {
    const layer = new MlsLayer(await AccountState.load(core, vault), choices);
    for await (const [key, r] of vault.entries<RoomRecord>("room/")) {
      const id = key.slice(5);
      layer.#rooms.set(id, new Room(vault, id, roomRecord(r)));
      core.gate.pins.add(id);
    }
    vault.onFailure = (e) => core.gate.failed(e);
    vault.onWritten = () => core.gate.recovered();
    layer.#expirer = new Expirer(core, vault, (id, seqs) => layer.#expire(id, seqs));
    return layer;
  }

  async close(): Promise<void> {
    this.#current?.upkeep.stop();
    this.#current?.inbox.stop();
    this.#expirer?.stop();
    await this.#vault.close();
  }

  /** The core's copy goes first: only the record says that a message has expired. */
  #expire(id: string, seqs: readonly number[]): Promise<void> {
    return this.#within(id, async (room) => {
      const records = await recordsAt(room, seqs);
      const expired: number[] = [];
      for (const [i, seq] of seqs.entries()) {
        const p = records[i];
        if (hasExpired(room, p)) expired.push(seq);
        else if (p?.ahead) schedule(room, seq, p);
      }
      for (const seq of expired) hide(this.#core, id, seq);
      await this.#core.committed();
      for (const seq of expired) await forget(room, seq, seq);
    });
  }

  #attach(s: Session): Attached {
    this.#vault.check();
    if (this.#current?.context.server.session === s) return this.#current;
    if (this.#core.session !== s) throw new Error("connection closed");
    const context = new Context(this.#account, s, this.#access, this.#choices);
    const upkeep = new Upkeep(context);
    void s.ended.then(() => upkeep.stop());
    context.keys.refill();
    context.identity.start();
    this.#devices.watch(context);
    return (this.#current = { context, upkeep, inbox: new DirectInbox(context) });
  }

  attached(s: Session): void {
    const { inbox } = this.#attach(s);
    if (s.synced) inbox.synced();
    for (const id of this.#core.gate.pins) this.changed(id);
  }

  keysLow(s: Session): void {
    if (this.#core.session === s) this.#attach(s).context.keys.refill();
  }

  noteArrived(s: Session): void {
    if (this.#core.session === s) this.#attach(s).inbox.wake();
  }

  changed(id: string): void {
    const room = this.#room(id);
    const v = this.#core.conversations.get(id);
    if (v && room.r.gone) {
      room.r.gone = false;
      room.r.surveyed = 0; // the user may never have read what was deleted
      room.save();
    }
    if (isDirect(id) && v?.member("") && !room.r.peerErased) {
      room.r.peerErased = room.r.membersStale = true; // the stored list has the name
      room.save();
    }
    const peer = isDirect(id) && v?.r.members[0]?.user;
    if (peer && !room.r.peer) {
      room.r.peer = this.#vault.hash(peer);
      room.save();
    }
    this.#show(room);
    if (!this.#current) return;
    const live = room.live(this.#current.context.server);
    live.refusal = undefined;
    // Nobody is left to wait for, so the server must answer the drafts.
    if (live.waiting && v && (v.r.left || v.r.blocked || v.member(""))) live.prepared = false;
    this.#current.upkeep.check(room);
  }

  ready(s: Session, id: string): boolean {
    const { context, upkeep } = this.#attach(s);
    const room = this.#room(id);
    const live = room.live(context.server);
    if (live.refusal && now() < live.refusal.until) return true;
    if (live.prepared) return !live.waiting;
    live.wanted = true;
    upkeep.check(room);
    return false;
  }

  markable(id: string): number {
    const [c, room] = [this.#online, this.#rooms.get(id)];
    return c && room ? markable(c, room) : 0;
  }

  copiedAfter(id: string): number | undefined {
    return this.#rooms.get(id)?.r.copiedAfter;
  }

  /** Returns the last message in the core's store, including those that a restore has put in doubt. */
  #storedUpTo(id: string): number {
    const r = this.#core.conversations.get(id)?.r;
    return Math.max(r?.held.at(-1)?.[1] ?? 0, r?.doubt.at(-1)?.[1] ?? 0);
  }

  discarded(id: string): void {
    // A waiting draft has no number to find it by, so the other refused drafts are encrypted again.
    const room = this.#rooms.get(id);
    room
      ?.run(() => room.dropUnsent((u) => !!u.refused && u.at === 0))
      .then(() => this.#vault.flush())
      .catch(() => {}); // the end of the epoch also cleans up
  }

  marked(id: string, seq: number): void {
    const room = this.#rooms.get(id);
    if (!room || !(seq > room.r.marked)) return;
    room.r.marked = seq; // stored with the next change; losing it only delays a tick
    reportMarked(room);
    this.#current?.upkeep.check(room);
  }

  async seen(id: string, spans: readonly Span[]): Promise<void> {
    const room = this.#room(id);
    dropUnseen(room, spans);
    this.#notify(room);
    await this.#vault.flush();
  }

  get reporting(): boolean {
    const c = this.#online;
    return !!c && [...this.#used].some((room) => isReporting(c, room));
  }

  #room(id: string): Room {
    let room = this.#rooms.get(id);
    if (!room) {
      this.#rooms.set(id, (room = new Room(this.#vault, id, roomRecord({ replacements: this.#account.replacements }))));
    }
    // The record is new, or from an earlier release.
    if (room.r.copiedAfter === undefined) {
      room.r.copiedAfter = this.#storedUpTo(id);
      room.save();
    }
    this.#screen(room);
    return room;
  }

  #screen(room: Room): void {
    const v = this.#core.conversations.get(room.id);
    if (!v) return;
    pinReported(room, v.r);
    screen(this.#core, v, room.r.since);
  }

  /** Runs a task in a room, and resolves once its changes are durable. */
  async #run<T>(room: Room, task: () => Promise<T> | T): Promise<T> {
    try {
      return await room.run(task);
    } finally {
      await this.#vault.flush();
      this.#followUp(room);
    }
  }

  #followUp(room: Room): void {
    this.#used.delete(room);
    this.#used.add(room);
    for (const old of this.#used) {
      if (this.#used.size <= loadedMax) break;
      if (old.unload()) this.#used.delete(old);
    }
    this.#screen(room);
    this.#notify(room);
  }

  /** Schedules a room's work, and passes on what the core and the app can see of its changes. */
  #notify(room: Room): void {
    if (this.#core.stopped) return;
    const v = this.#core.conversations.get(room.id);
    this.#show(room);
    this.#current?.upkeep.check(room);
    if (v) this.#core.marks.due(v);
    if (!room.news) return;
    room.news = false;
    this.#core.note({ type: "encryption", id: room.id }); // which also pumps the outbox
  }

  #show(room: Room): void {
    showTicks(this.#core, room, !!this.#account.r.supported, !!this.#online?.isCurrent(room));
    showUnseen(this.#core, room);
  }

  /** Runs a task that translates. It needs to know where encryption starts. */
  #translate(s: Session, id: string, task: (c: Context, room: Room) => Promise<void>): Promise<void> {
    const { context } = this.#attach(s);
    const room = this.#room(id);
    return this.#run(room, async () => {
      if (!room.r.since) await context.readState(room);
      await task(context, room);
    });
  }

  push(s: Session, id: string, m: wire.ServerMessage): Promise<void> {
    return this.#translate(s, id, (c, room) => incoming.push(c, room, m));
  }

  async preview(s: Session, id: string, w: wire.Message): Promise<wire.Message> {
    await this.#translate(s, id, (c, room) => incoming.preview(c, room, w));
    return w;
  }

  async request(s: Session, id: string, q: Init<wire.Request>): Promise<wire.ServerMessage> {
    try {
      return await this.#request(s, id, q);
    } catch (e) {
      if (e instanceof Refused) return { replyTo: 0, error: e.error };
      throw e;
    }
  }

  async #request(s: Session, id: string, q: Init<wire.Request>): Promise<wire.ServerMessage> {
    const { context: c } = this.#attach(s);
    const room = this.#room(id);
    if (q.send) return send(c, room, q.send).finally(() => this.#followUp(room));
    if (q.edit) return edit(c, room, q.edit).finally(() => this.#followUp(room));
    if (q.react) return react(c, room, q.react).finally(() => this.#followUp(room));
    if (q.annotate?.type === wire.ANNOTATION_VOTE) return vote(c, room, q.annotate).finally(() => this.#followUp(room));
    if (q.annotate?.type === wire.ANNOTATION_CLOSED) return closePoll(c, room, q.annotate).finally(() => this.#followUp(room));
    if (q.voters) return voters(c, room, q.voters);
    if (q.forwardFile || (q.upload && !this.#sealed.has(q.upload.sha256!)))
      throw Refused.as("encrypted", "files must be encrypted in this conversation");
    if (q.history) {
      const page = await c.server.ask(q, "page");
      await this.#translate(s, id, () => incoming.page(c, room, page));
      return { replyTo: 0, page };
    }
    if (q.amendments) {
      const amendments = await c.server.ask(q, "amendments");
      await this.#translate(s, id, () => incoming.amendmentPage(c, room, amendments));
      return { replyTo: 0, amendments };
    }
    if (q.thread) {
      const threadPage = await c.server.ask(q, "threadPage");
      await this.#translate(s, id, () => incoming.threadPage(c, room, q.thread!, threadPage));
      return { replyTo: 0, threadPage };
    }
    if (q.threads || q.pinnedMessages) {
      const messageList = await c.server.ask(q, "messageList");
      await this.#translate(s, id, () => incoming.messages(c, room, messageList.messages));
      return { replyTo: 0, messageList };
    }
    if (q.edits) {
      const edits = await c.server.ask(q, "edits");
      await this.#translate(s, id, () => incoming.edits(c, room, q.edits!.seq ?? 0, edits));
      return { replyTo: 0, edits };
    }
    const m = await c.server.write(q);
    if (q.delete && m.done) {
      await this.#run(room, async () => {
        for (const { from = 0, to = 0 } of q.delete!.ranges ?? []) await forget(room, from, to);
      });
    }
    return m;
  }

  readonly calls: LayerCalls = {
    status: (id) => this.#within(id, (room) => this.#status(room)),
    safetyNumber: async (id, user) => {
      const c = this.#online;
      if (c) await updateDevices(c, this.#room(id), user).catch(() => {}); // it works offline too
      return this.#within(id, (room) => safetyNumberOf(room, user));
    },
    verify: (id, user, number) =>
      this.#within(id, (room) => {
        verify(room, user, number);
        this.#verified(room, user);
      }),
    unverify: (id, user) =>
      this.#within(id, (room) => {
        this.#vault.mls.verify(id, user, false);
        this.#verified(room, user);
      }),
    resendRequests: (id) => this.#within(id, (room) => openRequests(room, this.#core.meta.user, this.#now)),
    approveResend: (id, user, device) => this.#within(id, (room) => approve(room, this.#core.meta.user, this.#now, user, device)),
    lacking: (id, seq) =>
      this.#within(id, async (room) => {
        const c = this.#online;
        if (!this.#account.r.supported || !(seq > 0)) return [];
        if (c && (!c.isCurrent(room) || room.r.seq < seq)) await c.catchUp(room).catch(() => {}); // it works offline too
        return lackingOf(room, this.#core.meta.user, seq, await recordOf(room, seq)).flatMap((hash) => room.nameOf(hash) ?? []);
      }),
    excluded: (id, seq) => this.#within(id, async (room) => (seq > 0 ? excludedFrom(room, await recordOf(room, seq)) : [])),
    decryptedRanges: async (id) => decryptedRanges(this.#room(id)),
    decrypted: (id, spans, names) => this.#within(id, (room) => decrypted(room, this.#core.meta.user, spans, names)),
    sealFile: async (id, file, type, earlier) => {
      const [used] = earlier ? await fileKeysOf(this.#room(id), earlier.media) : [];
      const { key, sha256, blob, same } = await encryptFile(file, used);
      if (same && earlier?.url) return { ...earlier, blob };
      return { ...(await this.calls.keepFile(id, { key, sha256, type }, blob.size)), blob };
    },
    keepFile: async (id, { key, sha256, type }, size) => {
      if (!/^[ -~]*$/.test(type) || type.length > typeMax)
        throw new ParleyError("bad_request", `a file's type has at most ${typeMax} ASCII characters`);
      this.#sealed.add(sha256);
      const ticket = await this.#core.calls.upload(id, size, OPAQUE, sha256);
      const { keys, server } = this.#attach(await this.#core.online(onlineWait)).context;
      await keys.published();
      await this.#within(id, (room) =>
        keepUpload(room, ticket.media, { file: { media: fromHex(ticket.media), key, sha256, type }, at: server.now }),
      );
      return ticket;
    },
    openFile: async (id, media) => {
      const files = await this.calls.fileKeys(id, media);
      return files && downloadFile(this.#core, id, media, files);
    },
    fileKeys: async (id, media, settled) => {
      const [room, name] = [this.#room(id), toHex(fromHex(media))];
      const files = await (settled ? this.#run(room, () => fileKeysOf(room, name)) : fileKeysOf(room, name));
      if (files.length > 0) return files;
      if (await needsKey(this.#core, room, name)) throw new ParleyError("no_media", `this device has no key for file ${media}`);
      return undefined;
    },
  };

  #within<T>(id: string, task: (room: Room) => Promise<T> | T): Promise<T> {
    const room = this.#room(id);
    return this.#run(room, () => task(room));
  }

  /** The server's time, which is an estimate while there is no session. */
  get #now(): number {
    return this.#core.clock.now();
  }

  /** Returns the context of the session, if there is one. */
  get #online(): Context | undefined {
    const context = this.#current?.context;
    return context?.server.session.open ? context : undefined;
  }

  #status(room: Room): EncryptionStatus {
    updateNotices(room, this.#account);
    const status = statusOf(room, this.#core.meta.user);
    const server = this.#online?.server;
    for (const { user } of status.unverified!) if (server && user) room.live(server).doubted.add(this.#vault.hash(user));
    return status;
  }

  /** The mark of an account key holds in every conversation with that user. */
  #verified(room: Room, user: string): void {
    for (const other of [...this.#used, room]) {
      if (other !== room && other.nameOf(this.#vault.hash(user)) === undefined) continue;
      other.news = true;
      if (other !== room) this.#notify(other);
    }
  }
}
