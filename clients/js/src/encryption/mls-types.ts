// The arguments and results of the MLS module. mls.ts describes the forms of IDs and times.

export type Bytes = Uint8Array<ArrayBuffer>;

/** A piece of stored state. It contains secrets. */
export interface MlsRecord {
  scope: string;
  key: string;
  /** Undefined if the record is deleted. */
  value: Bytes | undefined;
}

/** A device and its public signature key. */
export interface Leaf {
  userHash: string;
  device: string;
  key: Bytes;
}

/** This device's view of a conversation's group. */
export interface Info {
  /** Whether a commit awaits `confirm` or `abandon`. */
  pending: boolean;
  /** The group ID. Undefined if the device is in no group; the fields below are then zero or empty. */
  group: Bytes | undefined;
  epoch: number;
  /** Equal on all devices in the same epoch. */
  authenticator: Bytes;
  /** The roster digest. */
  roster: Bytes;
  /** Own encryptions in this epoch. */
  sent: number;
  /** When this epoch began. */
  since: number;
}

/** A key package and the device that it must belong to. */
export interface Add {
  user: string;
  device: string;
  key: Uint8Array;
  keyPackage: Uint8Array;
}

/** A commit to make. Keys in `remove` that are not in the group are ignored. */
export type Proposal =
  | { type: "create"; add?: readonly Add[] }
  | { type: "commit"; add?: readonly Add[]; remove?: readonly Uint8Array[] }
  | { type: "join"; groupInfo: Uint8Array; tree: Uint8Array; roster: Uint8Array };

/** A pending commit, in the parts that the server stores. */
export interface Handshake {
  group: Bytes;
  /** The epoch that it starts. */
  epoch: number;
  /** Empty for `create`. */
  commit: Bytes;
  /** Empty if it adds nobody. */
  welcome: Bytes;
  tree: Bytes;
  groupInfo: Bytes;
  roster: Bytes;
  /** Signature keys. */
  added: Bytes[];
  removed: Bytes[];
  /** Keys whose package is invalid or mismatched, or that are already in the group. */
  skipped: Bytes[];
}

/** The result of processing a commit. */
export interface Processed {
  /** After `removed` the group is dropped. After `invalid` nothing has changed. */
  outcome: "applied" | "removed" | "invalid";
  /** Why it is invalid. */
  reason: string;
  /** The hashes of the users whose set of keys changed. */
  changed: string[];
}

/** A decrypted message and its authenticated sender. */
export interface Decrypted {
  userHash: string;
  device: string;
  plaintext: Bytes;
  /** The sender's signature key. */
  key: Bytes;
}

/** `changed` means that the safety number differs from the one that was verified. */
export type Trust = "unverified" | "verified" | "changed";

/** The pinned account of this device's user. */
export interface Account {
  /** The public account key. */
  key: Bytes;
  /** The signed device list. */
  list: Bytes;
  /** Whether this device has the secret key, and so can sign lists. */
  holder: boolean;
  /** Whether the list names this device. */
  listed: boolean;
  /** The signature keys in the list. */
  devices: Bytes[];
  /** The keys that were in a list of this account key, or have made one, as far as this device has seen. */
  signed: Bytes[];
  /** Those of them whose devices were given its secret. */
  holders: Bytes[];
  /** If this device has the secret from a backup, the listed keys that the backup does not have. */
  unvouched: Bytes[];
}

/** The sequences `from` to `to`, both included. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

/** A decrypted status note. */
export interface Note {
  readonly have: readonly Span[];
  readonly want: readonly Span[];
  readonly unseen: readonly Span[];
  /** Its sender's delivered watermark when it was stored. */
  readonly delivered: number;
  /** Up to where the app has marked messages as read on that device. */
  readonly read?: number;
}

/** A device's request for an own message. */
export interface ResendQuery {
  readonly audience: string;
  readonly seq: number;
  /** The device's signature key, and its user if it is not in the group with this device. */
  readonly key: Uint8Array;
  readonly userHash?: string;
  /**
   * In milliseconds. It is set if the audience was recorded after the message was sent, and so may have a thief's key.
   * The key, or one that was handed over to it, must then have been pinned by this time.
   */
  readonly sentAt?: number;
}
