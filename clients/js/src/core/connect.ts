import { ParleyError, StoreError } from "../errors.js";
import { claimsOf, ownerOf } from "../owner.js";
import * as wire from "../wire/schema.js";
import { backoff, pause, waitMax } from "./clock.js";
import type { Core } from "./core.js";
import { CloseError, networkError, Session, timedOut } from "./session.js";
import { fetchToken } from "./token.js";
import { Watchdog } from "./watchdog.js";

/** After how many refused handshakes in a row the network is probed, and how many more follow before each later probe. */
const firstProbe = 3;
const probeEvery = 8;
/** A server reports at most 292 years for a token, however long it lasts. This is a little less, in milliseconds. */
const tokenLeftMax = 9e12;

/** How the last attempt ended. */
interface End {
  readonly welcomed: boolean;
  /** What it logged in with, if there was a token. */
  readonly token?: string | undefined;
  /** It was of use: what made it end is new. */
  readonly synced?: boolean;
  /** How long the server wants to be left alone, undefined if it said nothing. */
  readonly backIn?: number | undefined;
  readonly error: unknown;
}

/** Keeps the client connected until it stops. */
export async function connect(core: Core): Promise<void> {
  let attempts = 0;
  let refused: string | undefined; // the token that was refused last, since a welcome
  let handshakes = { refused: 0, blocked: false }; // in a row
  const next: { token?: string } = {};
  const watchdog = new Watchdog();
  const { signal } = core.stopping;
  while (!signal.aborted) {
    if (core.o.hooks?.pause.asleep) {
      core.changes.defer();
      attempts = 0;
      delete next.token; // it may expire meanwhile
      await pauseFor(core, waitMax);
      continue;
    }
    const { signal: ended } = (core.attempt = new AbortController());
    core.hurried = false;
    core.connectionIs({ status: "connecting" });
    const { welcomed, token, synced, backIn, error } = await attempt(core, next, watchdog, ended);
    if (signal.aborted) return;
    if (welcomed) refused = undefined;
    if (synced) attempts = 0;
    if (ended.aborted) continue; // by a pause
    if (error instanceof CloseError && error.code === 1006 && !welcomed && error.reason !== timedOut) {
      if (++handshakes.refused % probeEvery === firstProbe) probe(core, handshakes).catch(() => {});
    } else {
      handshakes = { refused: 0, blocked: false };
    }
    const failure = handshakes.blocked ? new ParleyError("websocket_blocked", "a proxy or firewall blocks WebSockets") : networkError(error);
    const expired = error instanceof CloseError && error.code === 4301; // which is no refusal of the next
    const refusal = failure.code === "bad_token" && !expired;
    const again = refusal && token === refused; // which is as if there had been none
    const fatal = failure.code === "revoked" || failure.code === "replaced" || failure.code === "protocol" ||
      error instanceof StoreError || refusal && !again && refused !== undefined;
    if (refusal) refused = token;
    if (fatal) {
      core.giveUp(failure);
      return;
    }
    if (next.token !== undefined || failure.code === "bad_token" && !again && backIn === undefined && (synced || !expired)) continue;
    // At once after the first loss.
    const wait = backIn ?? (attempts === 0 || core.hurried ? Math.random() * 100 : backoff(attempts - 1));
    attempts++;
    core.connectionIs({ status: "offline", retryAt: Date.now() + wait, error: failure.toFailure() });
    await pauseFor(core, wait);
  }
}

/** Finds out in the background why handshakes fail. Where its code cannot be loaded, more than WebSockets are blocked. */
async function probe({ o }: Core, handshakes: { blocked: boolean }): Promise<void> {
  handshakes.blocked = await (await import("./probe.js")).blocksWebSockets(o.url, o.webSocket);
}

/** Waits, or until something says that it may work now. */
async function pauseFor(core: Core, ms: number): Promise<void> {
  await pause(ms, (over) => {
    core.nudge = over;
    if (core.stopping.signal.aborted) over();
  });
  core.nudge = () => {};
}

/** Connects, and waits until the connection ends. `next` holds a token that was
 * fetched for it already, and is given one for the next. */
async function attempt(core: Core, next: { token?: string }, watchdog: Watchdog, signal: AbortSignal): Promise<End> {
  let s: Session | undefined;
  let token: string | undefined;
  try {
    token = next.token ?? await tokenFor(core, signal);
    core.hurried = false;
    delete next.token;
    await core.committed(); // the device's id, before anybody hears it
    if (signal.aborted) return { welcomed: false, error: undefined };
    s = await Session.open({
      url: urlOf(core), token, subprotocol: core.o.subprotocol, webSocket: core.o.webSocket, watchdog,
      handle: (session, messages) => handle(core, session, messages, next),
      route: (session, request, answer) => core.gate.ask(session, request, answer),
    }, signal);
    // No release sends its time in the welcome, but each says how long the token lasts.
    const left = s.welcome.tokenExpiresInMs;
    const time = Number(claimsOf(token).exp) * 1000 - left;
    if (left > 0 && left < tokenLeftMax && time > 0) core.timeIs(time);
    await attach(core, s, ownerOf(token).tenant);
  } catch (e) {
    s?.close();
    core.clock.steady = undefined;
    return { welcomed: s !== undefined, token, error: e };
  }
  const error = await s.ended;
  detach(core, s);
  return { welcomed: true, token, synced: s.synced, backIn: s.backIn, error };
}

/** Gets the token for an attempt. The connection reports a token function that hangs. */
async function tokenFor(core: Core, signal: AbortSignal): Promise<string> {
  const token = await fetchToken(core.o, {
    signal,
    failed: (e) => core.connectionIs({ status: "offline", error: e.toFailure() }),
    onAsk: (again) => (core.askAgain = again),
  });
  if (core.connection.status === "offline") core.connectionIs({ status: "connecting" });
  return token;
}

/** Where to connect, and as which device. */
function urlOf(core: Core): string {
  const query = Object.entries({ device: core.meta.device, ...core.o.device }).filter(([, v]) => v);
  if (core.o.hooks) return core.o.hooks.socketUrl(query);
  const url = new URL(core.o.url);
  for (const [key, v] of query) url.searchParams.set(key, v);
  return url.href;
}

/** Makes a session the client's, if it is of the store's owner. */
async function attach(core: Core, s: Session, tenant: number): Promise<void> {
  const w = s.welcome;
  await core.committed();
  core.usable();
  const { meta } = core;
  meta.tenant ??= tenant;
  if (meta.user !== w.user || meta.tenant !== tenant) {
    throw new StoreError("other_user", `the store belongs to ${meta.user} (tenant ${meta.tenant}), but the token is for ${w.user} (tenant ${tenant})`);
  }
  meta.bodyMax = w.bodyMax;
  // An older SDK has dropped the annotations of the messages and their lists in the states: read them once.
  if (w.features.includes("pins") && !meta.features?.includes("pins")) {
    meta.cursor = new Uint8Array();
    for (const v of core.conversations.values()) {
      v.asOf(0);
      core.put(v);
    }
  }
  // The states in an older store lack the permissions for threads and polls, and the mentions in threads.
  const waiting = w.features.includes("waiting");
  if (waiting && !meta.waiting) meta.cursor = new Uint8Array();
  meta.waiting = waiting;
  meta.features = w.features;
  if (w.readOnly !== !!meta.readOnly) {
    meta.readOnly = w.readOnly;
    for (const v of core.conversations.values()) core.put(v);
  }
  // An older store has conversations without their permissions: sync everything once.
  if (w.features.includes("controls") && [...core.conversations.values()].some((v) => v.stated && !v.r.left && !v.r.may)) {
    meta.cursor = new Uint8Array();
  }
  if (meta.stream === 0n) core.outbox.useStream(w.stream);
  if (meta.incarnation === 0n) meta.incarnation = w.incarnation;
  else if (meta.incarnation !== w.incarnation) core.restorer.begin(s);
  core.putMeta();
  core.session = s;
  core.marks.reset();
  core.gate.attached(s);
  core.sync.start(s);
  core.live.attached();
  core.outbox.pump();
  core.wakeOnline();
  s.start();
}

/** Takes the session away, and tells everybody who waits for an answer. */
function detach(core: Core, s: Session): void {
  core.session = core.clock.steady = undefined;
  s.abandon();
  core.outbox.lost();
  core.marks.detached();
  for (const v of core.conversations.values()) {
    v.pulling = v.stateDue = false;
    v.reread = undefined;
  }
  core.pulls.clear();
  core.expiry.start();
}

/** Takes what the server sent. What came with one reading is durable before the next
 * is taken: meanwhile more gathers, for one transaction. */
async function handle(core: Core, s: Session, messages: wire.ServerMessage[], next: { token?: string }): Promise<void> {
  if (core.clock.steady !== undefined) core.timeIs(core.clock.now()); // the device's clock may have been set
  for (const m of messages) {
    if (m.replyTo !== 0) s.reply(m);
    else take(core, s, m, next);
  }
  core.tend();
  await core.settled().catch(() => {});
  core.o.hooks?.pause.wake();
}

const deletion = { deleted: true, editedAt: 0, reactions: [], by: "", emoji: "", annotations: [], own: 0 as const, thread: 0, totals: [] };

function take(core: Core, s: Session, m: wire.ServerMessage, next: { token?: string }): void {
  if (m.message) {
    s.pushes++;
    core.gate.push(s, m, m.message.conversation, () => core.inbox.message(s, m.message!));
  } else if (m.marks) {
    s.pushes++;
    core.inbox.marks(s, m.marks);
  } else if (m.state) {
    s.pushes++;
    core.inbox.state(s, m.state);
  } else if (m.amendment) {
    s.pushes++;
    core.gate.push(s, m, m.amendment.conversation, () => core.amender.pushed(s, m.amendment!));
  } else if (m.deletions) {
    s.pushes++;
    const { conversation, seqs, versions, moderated } = m.deletions;
    seqs.forEach((seq, i) => {
      const amendment = { ...deletion, conversation, seq, version: versions[i] ?? 0, moderated };
      core.gate.push(s, { replyTo: 0, amendment }, conversation, () => core.amender.pushed(s, amendment));
    });
  } else if (m.expired) {
    s.pushes++;
    core.gate.push(s, m, m.expired.conversation, () => core.amender.expired(s, m.expired!));
  } else if (m.check) {
    // Pushes are counted whether they reached us or not.
    if (s.pushes < m.check.pushes) core.sync.start(s);
    else core.amender.checked();
    s.pushes = m.check.pushes;
  } else if (m.presences) {
    core.live.presences(m.presences);
  } else if (m.typing) {
    core.live.typed(m.typing);
  } else if (m.textPart) {
    core.replies.part(m.textPart);
  } else if (m.profiles) {
    core.live.profiled(m.profiles);
  } else if (m.keyStatus) {
    core.gate.layer?.keysLow(s);
  } else if (m.directNotes) {
    core.gate.layer?.noteArrived(s);
  } else if (m.goingAway) {
    s.backIn = Math.max(m.goingAway.retryAfterMs, 1);
    s.leave();
  } else if (m.tokenExpiring) {
    replaceToken(core, s, m.tokenExpiring.expiresInMs, next);
  } else if (m.error) {
    core.marks.refused(m.error);
  }
}

/** Has the token replaced: at once, or, if it had hardly more when the session began,
 * when half of that is over: its successor may be as short. */
function replaceToken(core: Core, s: Session, left: number, next: { token?: string }): void {
  const short = left > s.welcome.tokenExpiresInMs / 2 && s.welcome.tokenExpiresInMs > 0;
  const timer = setTimeout(() => void renewToken(core, s, next), short ? left / 2 : 0);
  void s.ended.then(() => clearTimeout(timer));
}

/** Gets another token while the session still stands, and goes over to it. Without
 * one the session stays, until the server ends it. */
async function renewToken(core: Core, s: Session, next: { token?: string }): Promise<void> {
  const ended = new AbortController();
  void s.ended.then(() => ended.abort());
  try {
    const token = await fetchToken(core.o, ended);
    if (!s.open || token === s.o.token) return;
    next.token = token;
    s.leave();
  } catch {
    // The next connection asks again, and says so.
  }
}
