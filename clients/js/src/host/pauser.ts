import { now, pause } from "../core/clock.js";
import type { Core } from "../core/core.js";
import type { Pause } from "../core/hooks.js";
import { ParleyError } from "../index.js";
import type { ConversationRecord } from "../store.js";

/** How often a pause checks for progress that no message announces. */
const pollEvery = 50;
/** The same for a drain, which can take minutes. */
const drainPollEvery = 250;
const pauseWait = 5_000;

function deadlineOf(timeout: number): number {
  if (timeout >= 0 && timeout < Infinity) return now() + timeout;
  throw new ParleyError("bad_request", `the timeout must be 0 or more milliseconds, not ${timeout}`);
}

/** Implements `pause`, `resume` and `drainOutbox` of `HostClient`. */
export class Pauser implements Pause {
  read: Map<ConversationRecord, number> | undefined;
  asleep = false;
  readonly #waiting = new Set<() => void>();
  readonly #startsPaused: boolean;
  #core!: Core;
  /** How many calls of `whileConnected` are running. */
  #working = 0;
  /** How many calls of `drain` are running. The last one to end completes a pause. */
  #draining = 0;

  constructor(startsPaused: boolean) {
    this.#startsPaused = startsPaused;
  }

  attach(core: Core): void {
    this.#core = core;
    core.stopping.signal.addEventListener("abort", () => this.wake());
    if (this.#startsPaused) void this.pause(0);
  }

  /** Runs `work`. A paused client connects for it, still confirms no delivery, and then disconnects again. */
  async whileConnected<T>(work: () => Promise<T>): Promise<T> {
    const { asleep, read } = this;
    this.#core.usable();
    this.#working++;
    if (asleep) this.#connect();
    try {
      return await work();
    } finally {
      this.#working--;
      this.wake();
      if (asleep && this.read === read) void this.pause();
    }
  }

  #connect(): void {
    this.asleep = false;
    this.#core.nudge();
    this.#core.connectionIs({ status: "connecting" });
  }

  async drain(timeout = 25_000): Promise<boolean> {
    const deadline = deadlineOf(timeout);
    const core = this.#core;
    core.usable();
    if (!this.#queued() || timeout === 0) return !this.#queued();
    this.#draining++;
    if (this.asleep) this.#connect();
    else core.nudge();
    while (this.#queued() && now() < deadline && !core.stopped) await this.#wait(Math.min(drainPollEvery, deadline - now()));
    if (--this.#draining === 0 && this.read) await this.pause(Math.min(Math.max(deadline - now(), 0), pauseWait));
    core.usable();
    return !this.#queued();
  }

  async #wait(ms: number): Promise<void> {
    let wake!: () => void;
    await pause(ms, (over) => this.#waiting.add((wake = over)));
    this.#waiting.delete(wake);
  }

  /** Has `pause` check again. React Native runs no timers in the background on Android, so polling is not enough. */
  wake(): void {
    for (const over of this.#waiting) over();
  }

  async pause(timeout = pauseWait): Promise<void> {
    const deadline = deadlineOf(timeout);
    const core = this.#core;
    const read = (this.read ??= new Map([...core.conversations.values()].map(({ r }) => [r, r.read])));
    for (const v of core.conversations.values()) core.marks.due(v);
    core.nudge(); // the outbox gets one more attempt
    for (;;) {
      if (this.read !== read || this.asleep || core.stopped) return;
      if (now() >= deadline || !this.#busy()) break;
      await this.#wait(pollEvery);
    }
    if (this.#draining > 0) return;
    this.asleep = true;
    core.attempt.abort();
    core.nudge();
    this.wake();
    core.emit({ connection: (core.connection = { status: "offline", paused: true }) });
  }

  #busy(): boolean {
    const { session, marks, gate } = this.#core;
    if (session?.open) marks.send(session);
    return this.#working > 0 || this.#queued() || marks.waiting || !!session?.asking || !!gate.layer?.reporting;
  }

  #queued(): boolean {
    const { outbox, changes, files, preferences } = this.#core;
    return changes.size > 0 || files.busy || !!preferences.queued || [...outbox.drafts.values()].some((d) => d.r.status === "queued");
  }

  resume(): void {
    const core = this.#core;
    if (!this.read || core.stopped) return;
    const { asleep } = this;
    this.read = undefined;
    this.asleep = false;
    this.wake();
    core.nudge();
    if (core.meta.erasing) core.putMeta(); // the erasure pass continues with the next write
    if (asleep) {
      core.connectionIs({ status: "connecting" });
    } else if (!core.session) {
      core.attempt.abort(); // it may be from before the process was suspended
    } else if (core.session.open) {
      core.session.probe(); // the process may have been suspended
      core.sync.start(core.session); // which ends by sending the watermarks
    }
  }
}
