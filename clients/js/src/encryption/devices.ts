import { onlineWait } from "../core/ask.js";
import { backoff, pause } from "../core/clock.js";
import type { DeviceCalls } from "../core/layer.js";
import type { Session } from "../core/session.js";
import { ParleyError } from "../errors.js";
import { refusal } from "../views.js";
import type { AccountState } from "./account.js";
import { backUp, disableBackup, enableBackup, isBackupDue, restore, tryBackUp } from "./backup.js";
import type { Context } from "./context.js";
import { describeLink, link, linkCode, takeLink } from "./link.js";
import { MlsError } from "./mls.js";
import { leave, resetIdentity, revokeDevice, stay } from "./revoke.js";
import { isPermanent, Refused } from "./server.js";
import type { Transfer } from "./transfer.js";

/** How often a call is tried without making progress. */
const attemptsMax = 5;
const callsMax = 64;
const pollEvery = 1_000;
const backupCheckEvery = 60_000;

type Task<T> = (c: Context, transfer: Transfer) => Promise<T>;

/** A call of the app. */
interface Call extends Transfer {
  aborted: boolean;
  failures: number;
}

const isTransient = (e: unknown): boolean =>
  e instanceof Refused ? !isPermanent(e) : ["network", "unavailable", "overloaded", undefined].includes((e as ParleyError).code);

/** Devices runs the app's calls about the account. They run one at a time, and continue in the next session if one ends. */
export class Devices {
  readonly #account: AccountState;
  readonly #attach: (s: Session) => Context;
  readonly #running = new Map<string, Call>();
  #queue: Promise<unknown> = Promise.resolve();

  readonly calls: DeviceCalls = {
    account: async () => {
      const { session } = this.#account.core;
      if (session?.open) await this.#refresh(this.#attach(session)).catch(() => {}); // it works offline too
      return this.#account.view();
    },
    resetIdentity: (id) => this.#call(id, resetIdentity),
    linkCode: (id) => this.#call(id, linkCode),
    awaitLink: (id) => this.#track(id, (call) => this.#awaitLink(call)),
    describeLink: (id, code) => this.#track(id, (call) => this.#retry(call, (c) => describeLink(c, code))),
    link: (id, code) => this.#call(id, (c, transfer) => link(c, code, transfer)),
    enableBackup: (id) => this.#call(id, enableBackup),
    backUp: (id) => this.#call(id, backUp),
    disableBackup: (id) => this.#call(id, disableBackup),
    restore: (id, code) => this.#call(id, (c, transfer) => restore(c, code, transfer)),
    revokeDevice: (id, device) => this.#call(id, (c, transfer) => revokeDevice(c, device, transfer)),
    leave: (id, force) => this.#call(id, (c, transfer) => leave(c, !!force, transfer)),
    stay: async (id) => {
      this.#account.leaving = false;
      if (this.#account.core.session) await this.#call(id, stay); // or the next session does
    },
    abort: async (id) => {
      const call = this.#running.get(id);
      if (call) call.aborted = true;
    },
  };

  constructor(account: AccountState, attach: (s: Session) => Context) {
    this.#account = account;
    this.#attach = attach;
  }

  /** Backs up automatically during a session. */
  watch(c: Context): void {
    const id = "automatic backup";
    const check = () => {
      // The next check tries again.
      if (c.account.r.supported && isBackupDue(c) && !this.#running.has(id)) this.#call(id, tryBackUp).catch(() => {});
    };
    const timer = setInterval(check, backupCheckEvery);
    void c.server.session.ended.then(() => clearInterval(timer));
    c.synced().then(check, () => {});
  }

  async #refresh(c: Context): Promise<void> {
    const { known } = c.identity;
    await c.identity.ready();
    if (known && c.account.r.supported) await c.identity.refresh();
  }

  #call<T>(id: string, task: Task<T>): Promise<T> {
    return this.#track(id, (call) => this.#inTurn(call, task));
  }

  async #track<T>(id: string, run: (call: Call) => Promise<T>): Promise<T> {
    if (this.#running.size >= callsMax) throw new ParleyError("overloaded", "too many pending calls");
    const call: Call = {
      aborted: false,
      failures: 0,
      checked: new Set(),
      progress: (phase, done, total) => {
        this.#check(call);
        const step = `${phase} ${done} ${total}`;
        if (!steps.has(step)) call.failures = 0;
        steps.add(step);
        this.#account.core.emit({ progress: { call: id, value: { phase, done, total } } });
      },
    };
    const steps = new Set<string>();
    this.#running.set(id, call);
    try {
      return await run(call);
    } catch (e) {
      throw e instanceof Refused ? refusal(e.error) : e;
    } finally {
      this.#running.delete(id);
    }
  }

  #check(call: Call): void {
    this.#account.core.usable();
    this.#account.vault.check();
    if (call.aborted) throw new ParleyError("interrupted", "the call was aborted");
  }

  #inTurn<T>(call: Call, task: Task<T>): Promise<T> {
    const result = this.#queue.then(() => this.#retry(call, task));
    this.#queue = result.catch(() => {});
    return result;
  }

  async #retry<T>(call: Call, task: Task<T>): Promise<T> {
    for (;;) {
      this.#check(call);
      const session = await this.#account.core.online(onlineWait);
      try {
        const c = this.#attach(session);
        await c.identity.ready();
        if (!c.account.r.supported) throw new ParleyError("unsupported", "the server has no device lists; upgrade it");
        return await task(c, call);
      } catch (e) {
        if (e instanceof MlsError && e.code === "trap") this.#account.vault.fail(e);
        if ((session.open && !isTransient(e)) || ++call.failures >= attemptsMax) throw e;
        if (session.open) await this.#pause(call, Math.max(backoff(call.failures - 1), e instanceof Refused ? e.error.retryAfterMs : 0));
      }
    }
  }

  /** Waits, but not beyond the end of the client. */
  async #pause(call: Call, ms: number): Promise<void> {
    const { signal } = this.#account.core.stopping;
    this.#check(call);
    let wake = () => {};
    await pause(ms, (over) => signal.addEventListener("abort", (wake = over)));
    signal.removeEventListener("abort", wake);
  }

  async #awaitLink(call: Call): Promise<void> {
    for (;;) {
      const linked = await this.#inTurn(call, takeLink).catch((e: unknown) => (isTransient(e) ? false : Promise.reject(e)));
      if (linked) return;
      call.failures = 0;
      await this.#pause(call, pollEvery);
    }
  }
}
