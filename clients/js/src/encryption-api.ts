// The types of end-to-end encryption that apps use. See docs/features/encryption.md.
import type { ConversationId, Device, DeviceId, UserId } from "./api.js";

/** The encryption layer, as `encryption()` of `@parleychat/client/encryption` returns it. */
export interface Encryption {
  readonly protocol: "mls";
}

/** Reports that a member's devices changed, and with them the safety number. */
export interface DeviceNotice {
  /** Can be the client's own user. */
  readonly user: UserId;
  /** Show it after the message with this sequence. */
  readonly after: number;
  /** By the server's clock. */
  readonly at: Date;
  /** `identity` if the user's account key was replaced. A `device` notice disappears once the device is linked. Always set. */
  readonly kind?: "device" | "identity";
}

/** The state of a conversation's encryption on this device. */
export interface EncryptionStatus {
  /** Whether this device is in the conversation's MLS group. It joins by itself. */
  readonly joined: boolean;
  /** The MLS epoch; 0 while the device has not joined. */
  readonly epoch: number;
  /** The epoch authenticator in hexadecimal, equal on all devices in the same epoch; empty while the device has not joined. */
  readonly authenticator: string;
  /** The other members who have no device in the group. Drafts stay queued while that is all of them, unless one has an account key. */
  readonly waitingFor: readonly UserId[];
  /** The last 200 device changes, oldest first. */
  readonly notices: readonly DeviceNotice[];
  /** The devices in the group that their user's account key has not signed, or that are no member's. Always set. */
  readonly unverified?: readonly UnverifiedDevice[];
}

/** A device that reads a conversation, and for which no account key vouches. */
export interface UnverifiedDevice {
  /** Empty if it is no member's. */
  readonly user: UserId;
  readonly device: DeviceId;
}

/** A number that two users compare to rule out substituted keys. */
export interface SafetyNumber {
  /** 60 digits in 12 groups, separated by spaces. Both users see the same one. It stays while all their devices are linked. */
  readonly number: string;
  /** Whether `verify` was called on this device for this number. */
  readonly verified: boolean;
  /** The text for a QR code, which `verify` also accepts. Always set. */
  readonly qr?: string;
}

/**
 * `Client.encryption`. The `encryption` event reports changes. Every method rejects with `unsupported`
 * without `Options.encryption`, and with `bad_request` if the conversation is not encrypted.
 */
export interface EncryptionApi {
  /** Returns the state of a conversation's encryption. It works offline. */
  status(id: ConversationId): Promise<EncryptionStatus>;
  /** Returns the safety number with a user, or nothing while they or this device are not in the group. */
  safetyNumber(id: ConversationId, user: UserId): Promise<SafetyNumber | undefined>;
  /**
   * Marks the safety number as verified. Pass the `number` that the users compared: the call fails with `too_late` if it has changed
   * since. It fails with `not_allowed` while the user has an unlinked device.
   */
  verify(id: ConversationId, user: UserId, number?: string): Promise<void>;
  /** Removes the mark that `verify` set. */
  unverify(id: ConversationId, user: UserId): Promise<void>;
}

/** This device's place in the user's account. */
export interface Account {
  /** Whether the user's account key has signed this device. `none` before the first connection, and with a read-only token. */
  readonly state: "none" | "linked" | "unlinked";
  /** Whether this device holds the account key, and so can link others. */
  readonly canLink: boolean;
  /** Whether this device appends to a backup, and when it last did. */
  readonly backup: boolean;
  readonly backedUpAt?: Date;
  /** Set if a revoked device had the backup's secret. Call `enableBackup`, and show the user the new recovery code. */
  readonly renewBackup?: boolean;
  /** Set if another device has disabled or replaced the backup to which this one appended. */
  readonly backupStopped?: boolean;
  /** Set until `confirmRecoveryCode` gets the latest recovery code. If that is lost, call `enableBackup` for another. */
  readonly unconfirmedCode?: boolean;
}

/** How far a transfer of history has come, in messages. The total of an upload is an estimate. */
export interface Progress {
  readonly phase: "upload" | "check" | "import";
  readonly done: number;
  readonly total: number;
}

/** Options of the calls that move history. After an abort or a failure, the same call resumes. */
export interface TransferOptions {
  readonly onProgress?: (progress: Progress) => void;
  readonly signal?: AbortSignal;
}

/** Options of `awaitLink`. */
export interface LinkOptions extends TransferOptions {
  /**
   * Is called with `linkNumber` when a history has arrived, and before any of it is imported. Return whether the user
   * sees the same number on the other device. If not, the call rejects with `unconfirmed_link`, and the code is void.
   */
  readonly confirm?: (number: string) => boolean | Promise<boolean>;
}

/** An unverified device's request for own messages that it could not decrypt. */
export interface ResendRequest {
  readonly user: UserId;
  readonly device: DeviceId;
  readonly seqs: readonly number[];
}

/**
 * The cause of a failure about codes, archives or logging out.
 * @remarks It is `ParleyError.reason`. The README explains each.
 */
export type FailureReason =
  | "mistyped_code"
  | "wrong_code_kind"
  | "used_code"
  | "other_user"
  | "unknown_device"
  | "no_backup"
  | "no_link"
  | "damaged"
  | "older"
  | "newer_format"
  | "oversized"
  | "not_linked"
  | "unsent"
  | "backup_missing"
  | "unfinished_import"
  | "untrusted_link"
  | "unconfirmed_link";

/** `Client.encryption`, with the calls about the user's devices. See docs/features/devices.md. */
export interface DevicesApi extends EncryptionApi {
  /** Returns this device's place in the user's account. It works offline. */
  account(): Promise<Account>;
  /** Calls `listener` when `account` may have changed, and returns a function that ends that. */
  onAccount(listener: () => void): () => void;
  /** Makes a new account key that has signed only this device. Contacts get a notice. */
  resetIdentity(): Promise<void>;

  /** On a new device: returns the code to show. It is the same until it is used, or is a day old. */
  linkCode(): Promise<string>;
  /** On a new device: returns once another has linked it and the history is imported. It also waits while offline. */
  awaitLink(options?: LinkOptions): Promise<void>;
  /** On an old device: checks a link code, and returns the device for the user to confirm. */
  describeLink(code: string): Promise<Device>;
  /**
   * On either device: returns six digits for a link code. Have the user compare them before the new device calls `awaitLink`. If both
   * show the same, the new one takes the history only from a linked one.
   */
  linkNumber(code: string): Promise<string>;
  /** On an old device: signs the new one, and uploads the account key and the history for it. After a failure, the same call resumes. */
  link(code: string, options?: TransferOptions): Promise<void>;

  /** Writes a backup, which replaces the one that this device has read, and returns its recovery code. No device keeps the code. */
  enableBackup(options?: TransferOptions): Promise<string>;
  /**
   * Makes the next recovery code wait for `confirmRecoveryCode`. Until then, the account has `unconfirmedCode`,
   * the earlier code keeps working, and `logOut` fails.
   * Call it before each `enableBackup` and `revokeDevice`: it lasts until one of them succeeds.
   */
  requireCodeConfirmation(): Promise<void>;
  /** Records that the user has saved the latest recovery code, and deletes the backups that it replaces. */
  confirmRecoveryCode(code: string): Promise<void>;
  /** Appends the changes to the backup now. This also happens automatically. */
  backUp(options?: TransferOptions): Promise<void>;
  /** Deletes the backup from the server. */
  disableBackup(): Promise<void>;
  /** Imports the history and the account key from the backup. After a failure, the same call resumes. */
  restore(code: string, options?: TransferOptions): Promise<void>;
  /** Revokes a device. If it was linked, this replaces the account key and any backup, and returns the new recovery code. */
  revokeDevice(device: DeviceId, options?: TransferOptions): Promise<string | undefined>;

  /** Returns the requests for resent messages that need the user's approval. */
  resendRequests(id: ConversationId): Promise<readonly ResendRequest[]>;
  /** Approves what one device has requested so far. Without `device`, it fails with `bad_request` if several of the user's ask. */
  approveResend(id: ConversationId, user: UserId, device?: DeviceId): Promise<void>;
  /**
   * Returns the members who have not confirmed one of the user's messages, or have not been shown it. Their watermarks do not count
   * for it.
   */
  lacking(id: ConversationId, seq: number): Promise<readonly UserId[]>;
  /** Returns the members who joined after one of the user's messages, and so cannot read it. They do not count for its tick. */
  excluded(id: ConversationId, seq: number): Promise<readonly UserId[]>;
}
