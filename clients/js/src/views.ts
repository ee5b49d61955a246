// What an app gets, made of what is stored. All of it is plain, so that it can be
// posted to another tab; `ConversationView` gets its method back there.

import type { Audience, Controls, Conversation, ConversationKind, DataKind, Device, Draft, Edit, Failure, FailureCode, Invitation, Invited, Item, Kind, Member, Message, Metadata, Permission, Policy, Presence, Profile, Role, SystemEvent, Tick } from "./api.js";
import { readAttachments } from "./attachment.js";
import { cardView } from "./card.js";
import { permissionsOf } from "./controls.js";
import type { Conv, ConversationData } from "./core/conversation.js";
import { ParleyError } from "./errors.js";
import { messageIdOf } from "./ids.js";
import { metadataView } from "./metadata.js";
import * as ranges from "./ranges.js";
import type { ControlsRecord, DraftRecord, MemberRecord, MessageRecord, Span, SummaryRecord } from "./store.js";
import type { ThreadSummary, UnreadThread } from "./thread-api.js";
import { toHex } from "./wire/bytes.js";
import * as wire from "./wire/schema.js";

const kinds = /* @__PURE__ */ names<Kind>(wire.KIND);
const roles = /* @__PURE__ */ names<Role>(wire.ROLE);
const audiences = /* @__PURE__ */ names<Audience>(wire.AUDIENCE);
const conversationKinds = /* @__PURE__ */ names<ConversationKind>(wire.CONVERSATIONKIND);
const eventTypes = /* @__PURE__ */ names<SystemEvent["type"]>(wire.EVENTTYPE);

export const noPolicy: Policy = { adminsSend: false, membersAdd: false, membersEdit: false, openHistory: false };

/** The values of an enum as an app knows them: KIND_TEXT is "text". */
function names<T extends string>(place: number): T[] {
  return wire.enums[place]!.split(",").map((n) => n.slice(n.indexOf("_") + 1).toLowerCase().replace("unspecified", "unknown") as T);
}

/** The codes of refusals that the client itself goes by. */
export const OVERLOADED = 1001;
export const UNAVAILABLE = 1003;
export const RETRY_IN_ORDER = 1005;
export const RESEND_UNKNOWN = 1006;
export const SLOW_MODE = 1008;
export const TOO_LARGE = 2003;
export const BAD_REQUEST = 2004;
export const NUMBER_REUSED = 2005;
export const ENCRYPTED = 2016;
export const FROZEN = 2020;
export const SILENCED = 2021;

/** Whether the same, asked again later, may be taken. */
export function isRetry(code: number): boolean {
  return code >= 1000 && code < 2000;
}

/** Whether what was refused may have been done all the same: the store may have failed after it. */
export function isUnsure(code: number): boolean {
  return isRetry(code) && code !== OVERLOADED && code !== RETRY_IN_ORDER && code !== RESEND_UNKNOWN && code !== SLOW_MODE;
}

export function kindNumber(kind: DataKind): number {
  const n = kinds.indexOf(kind);
  if (n < wire.KIND_IMAGE || n > wire.KIND_CIPHERTEXT) throw new ParleyError("bad_request", `invalid message kind ${kind}`);
  return n;
}

export const roleNumber = (role: Role): number => roles.indexOf(role);
export const audienceNumber = (audience: Audience): number => audiences.indexOf(audience);

const kindOf = (kind: number): ConversationKind => conversationKinds[kind || wire.CONVERSATION_GROUP] ?? "group";

/** The last millisecond of the year 9999. */
const timeMax = 253_402_300_799_999;

/** A time of the wire, in microseconds. Older servers store times that no Date can hold. */
export const dateOf = (micros: number): Date => new Date(Math.min(micros / 1000, timeMax));

export function refusal(w: wire.Error): ParleyError {
  const text = w.message.replace(w.name + ": ", ""); // which often begins it
  return new ParleyError((w.name || "refused") as FailureCode, `${w.name || w.code}${text && ": " + text}`, { retryAfter: w.retryAfterMs });
}

export function failureOf(d: DraftRecord): Failure | undefined {
  if (d.status !== "failed") return undefined;
  if (d.code === 0) return { code: "restored", message: "the server was restored from a backup or recovered from a power failure" };
  return { code: (d.name || "refused") as FailureCode, message: d.reason };
}

/** How far a draft's files are uploaded. A draft without files can instead be behind another's upload. */
export interface Progress {
  readonly sent: number;
  readonly failures: number;
  readonly behindUpload?: boolean;
}

export function draftView(d: DraftRecord, progress: Progress = { sent: 0, failures: 0 }): Draft {
  const error = failureOf(d);
  return {
    id: d.id, conversation: d.conversation, kind: kinds[d.kind] ?? "unknown", status: d.status, createdAt: new Date(d.createdAt),
    ...(d.text !== undefined && { text: d.text }), ...(d.data !== undefined && { data: d.data }),
    ...(d.status === "sent" && { seq: d.seq }), ...(error && { error }),
    ...(d.replyTo && { replyTo: d.replyTo }), ...(d.forwarded && { forwarded: true }),
    ...(d.mentions && { mentions: d.mentions }), ...(d.media && { media: d.media }), ...metadataView(d.metadata),
    ...cardView(d), ...(d.mentionsEveryone && { mentionsEveryone: true }), ...(d.markdown && { markdown: true }),
    ...(d.thread && { thread: d.thread }), ...(d.threadOnly && { threadOnly: true }),
    ...readAttachments(d.data, d.files?.map((file) => file.id) ?? d.media),
    ...(d.waiting && d.files && !d.media && { upload: { ...progress, size: d.files.reduce((sum, file) => sum + file.size, 0) } }),
    ...(d.files?.some((file) => file.inMemory) && { parleyInMemory: true }), // private, for the React package
    ...(d.waiting && progress.behindUpload && { behindUpload: true }),
  };
}

export function messageView(m: MessageRecord, user: string): Message {
  return {
    type: "message", conversation: m.conversation, seq: m.seq, messageId: messageIdOf(m.conversation, m.seq), from: m.from, at: dateOf(m.at), kind: kinds[m.kind] ?? "unknown",
    stream: m.stream, number: m.number, own: m.from !== "" && m.from === user,
    forwarded: m.forwarded === true, mentions: m.deleted || m.unreadable ? [] : m.mentions ?? [], media: m.media ?? [],
    deleted: m.deleted === true, ...(m.moderated && { moderated: true }), reactions: m.reactions ?? [],
    ...(m.replyTo && { replyTo: m.replyTo }), ...(m.imported && { importedAt: dateOf(m.imported) }), ...(m.editedAt && { editedAt: dateOf(m.editedAt) }),
    ...(m.text !== undefined && { text: m.text }), ...(m.data !== undefined && { data: m.data }),
    ...(m.streaming && { streaming: true }), ...(m.fromStaff && { fromStaff: true }),
    ...(m.unreadable && { unreadable: m.unreadable }), ...(m.waiting && { waiting: true }),
    ...(m.event && { event: eventView(m.event) }), ...metadataView(m.metadata),
    ...cardView(m), ...(m.mentionsEveryone && !m.deleted && !m.unreadable && { mentionsEveryone: true }),
    ...(m.notice && { notice: true }), ...(m.silent && { silent: true }),
    ...(m.markdown && { markdown: true }), ...(m.failed && { failed: true }),
    ...(m.annotations?.[wire.ANNOTATION_PIN] && { pinned: true }),
    ...(m.thread && { thread: m.thread }), ...(m.threadOnly && { threadOnly: true }), ...(m.summary?.replies && { replies: summaryView(m.summary) }),
    ...(m.media && m.kind !== wire.KIND_CIPHERTEXT && readAttachments(m.data, m.media)),
  };
}

export function summaryView({ replies, last, lastAt, authors, following }: SummaryRecord): ThreadSummary {
  return { count: replies, last, authors, following, ...(lastAt > 0 && { lastAt: dateOf(lastAt) }) };
}

function eventView(e: NonNullable<MessageRecord["event"]>): SystemEvent {
  const type = eventTypes[e.type] ?? "unknown";
  return { type, users: e.users, role: roles[e.role] ?? "none", title: e.title, ...(type === "policy" && { policy: e.policy ?? noPolicy }), ...(type === "timer" && { timer: e.timer ?? 0 }), ...(e.byOperator && { byOperator: true }), ...(e.seq && { seq: e.seq }) };
}

/** The items of a range that is held: where no message is, there is none to show. */
export function itemsOf(conversation: string, [from, to]: Span, messages: readonly MessageRecord[], user: string): Item[] {
  const items: Item[] = [];
  const withheld = ranges.missing(messages.map((m) => [m.seq, m.seq] as const), from, to);
  for (const m of messages) {
    if (withheld[0] !== undefined && withheld[0][0] < m.seq) items.push(gap(conversation, withheld.shift()!));
    items.push(messageView(m, user));
  }
  return items.concat(withheld.map((w) => gap(conversation, w)));
}

function gap(conversation: string, [from, to]: Span): Item {
  return { type: "withheld", conversation, from, to };
}

export function memberView(m: MemberRecord | wire.Member): Member {
  return {
    user: m.user, name: m.name, picture: m.picture, role: roles[m.role] ?? "none", delivered: m.delivered, read: m.read,
    ...(m.service && { service: true }), ...(m.silencedUntil && { silencedUntil: dateOf(m.silencedUntil) }),
  };
}

export function presenceView(p: wire.Presence): Presence {
  return { user: p.user, online: p.online, hidden: p.hidden, ...(p.lastSeen > 0 && { lastSeen: dateOf(p.lastSeen) }) };
}

export function profileView(p: wire.Profile, own: boolean): Profile {
  return {
    user: p.user, name: p.name, picture: p.picture, ...(p.service && { service: true }),
    ...(own && { lastSeenTo: audiences[p.lastSeenTo] ?? "shared", hideReads: p.hideReads, ...metadataView(p.metadata) }),
  };
}

/** The push providers, indexed by their numbers on the wire. */
export const pushProviders = [undefined, "web", "apns", "apns_sandbox", "fcm", "fcm_installation"] as const;

export function deviceView(d: wire.Device): Device {
  const push = pushProviders[d.push];
  return {
    id: toHex(d.device), name: d.name, platform: d.platform, created: dateOf(d.created), online: d.online, current: d.current,
    ...(d.lastSeen > 0 && { lastSeen: dateOf(d.lastSeen) }), ...(push && { push }),
  };
}

/** A body that a message had. */
export function editView(b: wire.Body): Edit {
  return { at: dateOf(b.at), ...(b.data.length > 0 ? { data: b.data } : { text: b.text }) };
}

export function invitationView(i: wire.InviteCode): Invitation {
  return { code: i.code, by: i.by, ...(i.expires > 0 && { expires: dateOf(i.expires) }), ...(i.left > 0 && { left: i.left }) };
}

export function invitedView(i: wire.Invited): Invited {
  const { title, description, picture, members } = i;
  return { conversation: toHex(i.conversation), kind: kindOf(i.kind), title, description, picture, size: members };
}

function controlsView({ joinedBefore, ...rest }: ControlsRecord): Controls {
  return { ...rest, ...(joinedBefore && { joinedBefore: dateOf(joinedBefore) }) };
}

export function conversationData(v: Conv, user: string, readOnly = false): ConversationData {
  const r = v.r;
  const direct = r.kind === wire.CONVERSATION_DIRECT;
  if (v.memberViews === undefined) {
    const members = r.members.map(memberView);
    v.memberViews = {
      ...(direct && members[0] && { peer: members[0] }),
      ...((direct || r.membersKnown) && { members: members.filter((m) => m.role !== "none") }),
    };
  }
  const follows = r.kind === wire.CONVERSATION_CHANNEL && r.role < wire.ROLE_ADMIN;
  const forReaders = 1 << wire.PERMISSION_READ | (follows ? 1 << wire.PERMISSION_LEAVE : 0);
  const may = r.left ? 0 : (r.may ?? 0) & (readOnly ? forReaders : -1);
  if (v.mayView?.of !== may) v.mayView = { of: may, view: permissionsOf(may) };
  const { preview, waiting } = v;
  const reaction = r.reaction?.last === r.last && { seq: r.reaction.seq, user: r.reaction.user, emoji: r.reaction.emoji };
  const { muteUntil = r.mutedUntil, archive = r.archived, pin = r.pinned, markUnread = r.markedUnread } = r.preferred ?? {};
  const threads = v.unreadThreads.map(({ root, first, last, unread, mentions }) => ({ root, first, last, count: unread, ...(mentions && { mentions }) }));
  const pins = r.left ? [] : r.pinnedMessages?.filter((seq) => !ranges.run(r.hidden, seq));
  const { upTo = Infinity, except, read = Infinity } = r.confirmed ?? {};
  if (preview && v.previewView?.of !== preview) v.previewView = { of: preview, view: messageView(preview, user) };
  return {
    id: r.id, kind: kindOf(r.kind), title: r.title, picture: r.picture, policy: r.policy ?? noPolicy, timer: r.timer ?? 0, encrypted: !!(r.id && r.encryptedSince), size: r.size, last: r.last, version: r.version, changed: dateOf(r.changed), active: dateOf(r.active),
    role: roles[r.role] ?? "none", delivered: r.delivered, read: r.read,
    ...waiting, markedUnread: markUnread,
    pinned: pin, archived: archive, blocked: r.blocked, left: r.left,
    tickDelivered: Math.min(r.tickDelivered, upTo), tickRead: Math.min(r.tickRead, upTo, read),
    ...(except?.length && { tickExcept: except }), ...(!r.left && r.unseen?.[0] && { firstUnseen: r.unseen[0][0] }),
    told: v.told, amended: r.amended,
    ...v.memberViews, ...(v.metadataView ??= metadataView(r.metadata)), ...(r.externalId && { externalId: r.externalId }),
    ...(r.backendOwned && { backendOwned: true }), ...(r.controls && { controls: unchanged(v.shown?.controls, controlsView(r.controls)) }), ...(r.may && { may: v.mayView.view }),
    ...(r.silence && { silencedUntil: dateOf(r.silence.until) }), ...(r.left && r.removed && { removed: true }),
    ...(pins?.length && { pinnedMessages: unchanged(v.shown?.pinnedMessages, pins) }),
    ...(r.call && !r.left && !ranges.run(r.hidden, r.call) && { call: r.call }),
    ...(threads.length > 0 && { unreadThreads: unchanged(v.shown?.unreadThreads, threads) }),
    ...(r.id && r.encryptedSince && { encryptedSince: r.encryptedSince }),
    ...(reaction && { lastReaction: unchanged(v.shown?.lastReaction, reaction) }),
    ...(muteUntil > 0 && { mutedUntil: dateOf(muteUntil) }),
    ...(r.slow && r.controls?.slowMode && r.role === wire.ROLE_MEMBER && { nextSendAt: new Date(r.slow.until) }),
    ...(preview && v.previewView && { preview: v.previewView.view }),
  };
}

/** Returns `old` if it has the same contents, so that `sameData` finds no difference. */
function unchanged<T>(old: T | undefined, next: T): T {
  return old && JSON.stringify(old) === JSON.stringify(next) ? old : next;
}

/** Whether an app would see no difference. */
export function sameData(a: ConversationData, b: ConversationData): boolean {
  const keys = Object.keys(a) as (keyof ConversationData)[];
  return keys.length === Object.keys(b).length && keys.every((k) => {
    const [x, y] = [a[k], b[k]];
    return x === y || x instanceof Date && y instanceof Date && x.getTime() === y.getTime();
  });
}

/** A conversation as the app gets it. */
export class ConversationView implements Conversation {
  declare readonly id: string;
  declare readonly kind: ConversationKind;
  declare readonly title: string;
  declare readonly picture: string;
  declare readonly metadata?: Metadata;
  declare readonly externalId?: string;
  declare readonly policy: Policy;
  declare readonly timer: number;
  declare readonly encrypted: boolean;
  declare readonly size: number;
  declare readonly peer?: Member;
  declare readonly last: number;
  declare readonly version: number;
  declare readonly changed: Date;
  declare readonly active: Date;
  declare readonly role: Role;
  declare readonly delivered: number;
  declare readonly read: number;
  declare readonly unread: number;
  declare readonly firstUnseen?: number;
  declare readonly mentions: number;
  declare readonly markedUnread: boolean;
  declare readonly pinned: boolean;
  declare readonly archived: boolean;
  declare readonly blocked: boolean;
  declare readonly mutedUntil?: Date;
  declare readonly preview?: Message;
  declare readonly members?: readonly Member[];
  declare readonly left: boolean;
  declare readonly removed?: boolean;
  declare readonly backendOwned?: boolean;
  declare readonly controls?: Controls;
  declare readonly may?: readonly Permission[];
  declare readonly silencedUntil?: Date;
  declare readonly pinnedMessages?: readonly number[];
  declare readonly call?: number;
  declare readonly unreadThreads?: readonly UnreadThread[];
  declare readonly totalUnread?: number;
  declare readonly nextSendAt?: Date;
  private declare readonly tickDelivered: number;
  private declare readonly tickRead: number;
  private declare readonly tickExcept?: readonly Span[];
  declare readonly told: number;
  declare readonly amended: number;

  constructor(data: ConversationData) {
    Object.assign(this, data);
  }

  tick(seq: number): Tick | undefined {
    if (!(seq >= 1 && seq <= this.last)) return undefined;
    if (this.tickExcept && ranges.run(this.tickExcept, seq)) return "sent";
    return seq <= this.tickRead ? "read" : seq <= this.tickDelivered ? "delivered" : "sent";
  }
}
