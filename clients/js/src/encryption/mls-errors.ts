// In the order of the status bytes in clients/mls/crate/src/error.rs.
export const CODES = ["invalid", "no_group", "wrong_epoch", "replay", "no_user", "state", "corrupt"] as const;

/**
 * - `invalid`: the input is malformed, forged or already decrypted.
 * - `no_group`: this device is not in the conversation's group.
 * - `wrong_epoch`: the ciphertext is of another group or epoch.
 * - `replay`: the welcome or join is for an epoch that this device has already reached.
 * - `no_user`: the user has no device in the group.
 * - `state`: the call is out of order, for example on a scope that is not loaded.
 * - `corrupt`: stored records cannot be read.
 * - `trap`: the module crashed. Discard the instance and load a new one.
 */
export type MlsErrorCode = (typeof CODES)[number] | "trap";

/** The error that every method of `Mls` throws. */
export class MlsError extends Error {
  override readonly name = "MlsError";
  readonly code: MlsErrorCode;

  constructor(code: MlsErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Whether the module refused its input, as opposed to having failed itself. */
export const isBadInput = (e: unknown): e is MlsError =>
  e instanceof MlsError && ["invalid", "replay", "wrong_epoch", "no_group"].includes(e.code);
