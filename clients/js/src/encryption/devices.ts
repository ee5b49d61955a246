import { onlineWait } from "../core/ask.js";
import { backoff, pause } from "../core/clock.js";
import type { DeviceCalls } from "../core/layer.js";
import type { Session } from "../core/session.js";
import { ParleyError } from "../errors.js";
import { refusal } from "../views.js";
import { checkDevices } from "./account-key.js";
import type { AccountState } from "./account.js";
import { backUp, backupMissing, confirmRecoveryCode, disableBackup, enableBackup, isBackupDue, keepBackup } from "./backup.js";
import type { Context } from "./context.js";
import { declineLink, describeLink, findOffer, link, linkCode, linkNumber, takeLink } from "./link.js";
import { MlsError } from "./mls-errors.js";
import { restore } from "./restore.js";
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
  /** Starts the automatic work of the session, if any is due. */
  #startAutomatic = (): void => {};

  readonly calls: DeviceCalls = {
    account: async () => {
      const { session } = this.#account.core;
      if (session?.open) await this.#refresh(this.#attach(session)).catch(() => {}); // it works offline too
      return this.#account.view();
    },
    resetIdentity: (id) => this.#call(id, resetIdentity),
    linkCode: (id) => this.#call(id, linkCode),
    awaitOffer: async (id) => (await this.#poll(id, findOffer)).number,
    declineLink: (id) => this.#call(id, declineLink),
    awaitLink: async (id) => void (await this.#poll(id, (c, transfer) => c.lists.whileImporting(() => takeLink(c, transfer)))),
    linkNumber: (id, code) => this.#track(id, (call) => this.#retry(call, (c) => linkNumber(c, code))),
    describeLink: (id, code) => this.#track(id, (call) => this.#retry(call, (c) => describeLink(c, code))),
    link: (id, code) => this.#call(id, (c, transfer) => link(c, code, transfer)),
    enableBackup: (id) => this.#call(id, enableBackup),
    requireCodeConfirmation: () => {
      this.#account.r.confirms = true;
      return this.#account.save();
    },
    confirmRecoveryCode: (id, code) => this.#call(id, (c) => confirmRecoveryCode(c, code)),
    backUp: (id) => this.#call(id, backUp),
    disableBackup: (id) => this.#call(id, disableBackup),
    restore: (id, code) => this.#call(id, (c, transfer) => c.lists.whileImporting(() => restore(c, code, transfer))),
    revokeDevice: (id, device) => this.#call(id, (c, transfer) => revokeDevice(c, device, transfer)),
    leave: (id, force) => this.#leave(id, !!force),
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

  /** Looks for revoked devices at the start of a session, and backs up during it. */
  watch(c: Context): void {
    const id = "automatic";
    let signedIn = false;
    const run = async () => {
      await c.synced();
      await c.identity.ready();
      if (!c.account.r.supported || this.#running.has(id)) return;
      if (!signedIn) await this.#call(id, checkDevices);
      signedIn = true;
      if (isBackupDue(c)) await this.#call(id, keepBackup);
    };
    const check = () => void run().catch(() => {}); // the next check tries again
    this.#startAutomatic = check;
    const timer = setInterval(check, backupCheckEvery);
    void c.server.session.ended.then(() => clearInterval(timer));
    check();
  }

  /** The core passes over the errors of a server that stores no backups. They must not hide a failed backup. */
  async #leave(id: string, force: boolean): Promise<void> {
    try {
      await this.#call(id, (c, transfer) => leave(c, force, transfer));
    } catch (e) {
      const { code, reason, message } = e as ParleyError;
      const passedOver = code === "unsupported" || (code === "bad_request" && !reason);
      throw passedOver && this.#account.r.backup ? backupMissing(`the server refuses the backup (${message})`) : e;
    }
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
      check: () => this.#check(call),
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
      if (call.aborted && this.#account.r.exposed) this.#startAutomatic(); // the backup may lack a new account key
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
        if (!c.account.r.supported)
          throw new ParleyError("unsupported", "the server refuses device lists, as it does for a read-only token");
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

  /** Repeats a task until it has a result, also while offline. */
  #poll<T>(id: string, task: Task<T | false>): Promise<T> {
    return this.#track(id, async (call) => {
      for (;;) {
        const result = await this.#inTurn(call, task).catch((e: unknown) => (isTransient(e) ? (false as const) : Promise.reject(e)));
        if (result !== false) return result;
        call.failures = 0;
        await this.#pause(call, pollEvery);
      }
    });
  }
}
