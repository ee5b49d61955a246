import { backoff } from "../core/clock.js";
import { sameBytes } from "../wire/bytes.js";
import { isPermanent, Refused, type Server } from "./server.js";
import type { Vault } from "./vault.js";

export const DAY = 86_400_000;
/** The server is refilled to `packagesMax` one-time packages when it has fewer than `packagesMin`. */
const packagesMax = 100;
const packagesMin = 50;
/** More than the size of a key package in a JSON request. */
const packageSize = 600;
/** The last-resort package lives 90 days. It is renewed daily, so that it outlasts an absence of that length. */
const renewBefore = 89 * DAY;
const checkEvery = 3_600_000;
/** Making packages deletes old secrets. After this long without making any, waiting welcomes are read first. */
const absenceMin = 7 * DAY;
const readsMax = 5;
const roundsMax = 8;

/** Keys keeps this device's key packages on the server, for one session. */
export class Keys {
  readonly #vault: Vault;
  readonly #server: Server;
  readonly #readWelcomes: () => Promise<void>;
  #publishing: Promise<void> | undefined;
  /** Whether publishing waits for `readWelcomes`, and how often that was tried. */
  #reading = false;
  #reads = 0;
  /** When the keys are due for renewal, by the server's clock; 0 if they must be checked. */
  #due = 0;
  #low = false;
  #failures = 0;
  #retry: ReturnType<typeof setTimeout> | undefined;

  /** `readWelcomes` resolves once every conversation has read its group log. */
  constructor(vault: Vault, server: Server, readWelcomes: () => Promise<void>) {
    this.#vault = vault;
    this.#server = server;
    this.#readWelcomes = readWelcomes;
    const check = setInterval(() => void this.published().catch(() => {}), checkEvery);
    void server.session.ended.then(() => {
      clearTimeout(this.#retry);
      clearInterval(check);
    });
  }

  /** Resolves once the server has this device's keys, and its clock is known. */
  async published(): Promise<void> {
    if (!this.#due || this.#server.now >= this.#due) await this.#run();
  }

  /** Checks the supply in the background. */
  refill(): void {
    this.#low = true;
    if (this.#publishing || this.#retry) return;
    this.#run().catch(() => {}); // it retries
  }

  #run(): Promise<void> {
    return (this.#publishing ??= this.#publish().then(
      () => {
        this.#publishing = undefined;
        this.#failures = 0;
        if (this.#low) this.refill();
      },
      (e: unknown) => {
        this.#publishing = undefined;
        if (!isPermanent(e) && this.#server.session.open) {
          this.#retry ??= setTimeout(() => {
            this.#retry = undefined;
            this.refill();
          }, backoff(this.#failures++));
        }
        throw e;
      },
    ));
  }

  async #publish(): Promise<void> {
    const [vault, server] = [this.#vault, this.#server];
    this.#low = false;
    vault.check();
    let status = await server.ask({ publishKeys: {} }, "keyStatus");
    for (let round = 0; round < roundsMax; round++) {
      const known = sameBytes(status.signatureKey, vault.key);
      const held = known ? status.oneTime : 0;
      const due = known ? status.expires / 1000 - renewBefore : 0;
      if (held >= packagesMin && due > server.now) {
        this.#due = due;
        return;
      }
      await this.#afterWelcomes();
      vault.put("published", { at: server.now });
      const count = Math.max(Math.min(packagesMax - held, Math.floor(server.session.welcome.frameMax / packageSize) - 1), 1);
      const oneTime = held < packagesMax ? vault.mls.keyPackages(count, false, server.now) : [];
      const lastResort = due > server.now ? undefined : vault.mls.keyPackages(1, true, server.now)[0];
      await vault.flush();
      status = await server.ask({ publishKeys: { serial: status.serial + 1, oneTime, lastResort } }, "keyStatus");
    }
    throw Refused.as("unavailable", "the server does not keep the published keys");
  }

  /** Throws while welcomes may be unread. It cannot wait for them, because its caller may hold a conversation. */
  async #afterWelcomes(): Promise<void> {
    const last = await this.#vault.get<{ at: number }>("published");
    if ((last ? this.#server.now - last.at < absenceMin : this.#vault.fresh) || this.#reads >= readsMax) return;
    if (!this.#reading) {
      this.#reading = true;
      void this.#readWelcomes()
        .then(
          () => (this.#reads = readsMax),
          () => this.#reads++,
        )
        .then(() => {
          this.#reading = false;
          if (this.#reads < readsMax || !this.#server.session.open) return;
          clearTimeout(this.#retry);
          this.#retry = undefined;
          this.refill();
        });
    }
    throw Refused.as("unavailable", "this device is still reading what it missed");
  }
}
