// The tab's side of `Client.encryption`. The leader tab does the work.
import type { Link } from "./core/calls.js";
import type { Patch } from "./core/patch.js";
import type { DeviceCalls } from "./core/layer.js";
import type { DevicesApi, LinkOptions, Progress, TransferOptions } from "./encryption-api.js";
import { plainId } from "./ids.js";
import { randomHex } from "./wire/bytes.js";

type AccountApi = Pick<DevicesApi, Extract<keyof DeviceCalls, keyof DevicesApi> | "onAccount">;

async function unlessAborted<T>(answer: T | Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  signal?.throwIfAborted();
  let abort = () => {};
  const aborted = new Promise<never>((_, reject) => signal?.addEventListener("abort", (abort = () => reject(signal.reason))));
  try {
    return await Promise.race([answer, aborted]);
  } finally {
    signal?.removeEventListener("abort", abort);
  }
}

/** Makes the calls about the user's account, and delivers their progress. */
export class AccountCalls {
  readonly #link: () => Link;
  readonly #listeners = new Set<() => void>();
  readonly #transfers = new Map<string, ((progress: Progress) => void) | undefined>();

  readonly api: AccountApi = {
    account: () => this.#call("account"),
    onAccount: (listener) => {
      const own = () => listener();
      this.#listeners.add(own);
      return () => void this.#listeners.delete(own);
    },
    resetIdentity: () => this.#call("resetIdentity"),
    linkCode: () => this.#call("linkCode"),
    awaitLink: (options) => this.#awaitLink(options),
    describeLink: (code) => this.#call("describeLink", {}, code),
    linkNumber: (code) => this.#call("linkNumber", {}, code),
    link: (code, options) => this.#call("link", options, code),
    enableBackup: (options) => this.#call("enableBackup", options),
    requireCodeConfirmation: () => this.#call("requireCodeConfirmation"),
    confirmRecoveryCode: (code) => this.#call("confirmRecoveryCode", {}, code),
    backUp: (options) => this.#call("backUp", options),
    disableBackup: () => this.#call("disableBackup"),
    restore: (code, options) => this.#call("restore", options, code),
    revokeDevice: (device, options) => this.#call("revokeDevice", options, plainId(device)),
  };

  constructor(link: () => Link) {
    this.#link = link;
  }

  /** A listener that throws must not disturb the caller, so each runs in a task of its own. */
  hear({ account, progress }: Patch): void {
    if (account) this.#listeners.forEach((listener) => queueMicrotask(listener));
    const onProgress = progress && this.#transfers.get(progress.call);
    if (onProgress) queueMicrotask(() => onProgress(progress.value));
  }

  async #awaitLink(options: LinkOptions = {}): Promise<void> {
    const { confirm, signal } = options;
    const number = confirm && (await this.#call("awaitOffer", options));
    if (number && !(await unlessAborted(confirm(number), signal))) await this.#call("declineLink", options);
    await this.#call("awaitLink", options);
  }

  async #call<N extends keyof DeviceCalls>(
    name: N,
    { onProgress, signal }: TransferOptions = {},
    argument = "",
  ): Promise<Awaited<ReturnType<DeviceCalls[N]>>> {
    signal?.throwIfAborted();
    const call = randomHex(8);
    const abort = () =>
      void this.#link()
        .call("account", "abort", call, "")
        .catch(() => {});
    signal?.addEventListener("abort", abort);
    this.#transfers.set(call, onProgress);
    try {
      return (await this.#link().call("account", name, call, String(argument))) as Awaited<ReturnType<DeviceCalls[N]>>;
    } catch (e) {
      signal?.throwIfAborted();
      throw e;
    } finally {
      signal?.removeEventListener("abort", abort);
      this.#transfers.delete(call);
    }
  }
}
