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
/** The last-resort package is renewed when less than this is left of it. */
const renewBefore = 60 * DAY;
const roundsMax = 8;

/** Keys keeps this device's key packages on the server, for one session. */
export class Keys {
  readonly #vault: Vault;
  readonly #server: Server;
  #publishing: Promise<void> | undefined;
  /** When the keys are due for renewal, by the server's clock; 0 if they must be checked. */
  #due = 0;
  #low = false;
  #failures = 0;
  #retry: ReturnType<typeof setTimeout> | undefined;

  constructor(vault: Vault, server: Server) {
    this.#vault = vault;
    this.#server = server;
    void server.session.ended.then(() => clearTimeout(this.#retry));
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
    return (this.#publishing ??= this.#publish().then(() => {
      this.#publishing = undefined;
      this.#failures = 0;
      if (this.#low) this.refill();
    }, (e: unknown) => {
      this.#publishing = undefined;
      if (!isPermanent(e) && this.#server.session.open) {
        this.#retry ??= setTimeout(() => {
          this.#retry = undefined;
          this.refill();
        }, backoff(this.#failures++));
      }
      throw e;
    }));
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
      const count = Math.max(Math.min(packagesMax - held, Math.floor(server.session.welcome.frameMax / packageSize) - 1), 1);
      const oneTime = held < packagesMax ? vault.mls.keyPackages(count, false, server.now) : [];
      const lastResort = due > server.now ? undefined : vault.mls.keyPackages(1, true, server.now)[0];
      await vault.flush();
      status = await server.ask({ publishKeys: { serial: status.serial + 1, oneTime, lastResort } }, "keyStatus");
    }
    throw Refused.as("unavailable", "the server does not keep the published keys");
  }
}
