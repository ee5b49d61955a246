import type { Core } from "../core/core.js";
import type { Account } from "../encryption-api.js";
import type { Span } from "../store.js";
import type * as wire from "../wire/schema.js";
import type { ReadKeys, WriteKeys } from "./codes.js";
import type { Vault } from "./vault.js";

/** An archive that this device writes. It is part of the account's record. */
export interface Export extends WriteKeys {
  /** Ends in a slash. */
  readonly directory: string;
  /** The number of the last index. */
  number: number;
  parts: wire.ArchivePart[];
  /** The sequences that are in no part yet, by conversation. */
  todo: Record<string, Span[]>;
}

/** A backup to which this device appends. */
export interface Backup extends Export {
  /** When its index was last written, by this device's clock; 0 if never. */
  at: number;
  /** Whether the index is behind, and how many parts it had after it was last written whole. */
  stale: boolean;
  base: number;
  /** The restore or link that has brought it is unfinished, so this device must not replace it. */
  unread?: boolean;
  /** The other devices' directories that were restored, and whose messages this one's lacks. Absent if that is unknown. */
  sources?: Record<string, { readonly index: string; readonly parts: readonly string[] }>;
  /** Files of those are lost, so every message is being written to this device's directory. */
  repairing?: boolean;
  /** The roots of the backups that it has not replaced. */
  beside?: string[];
  /** The roots of those that it has. Present until they are deleted, and the others are stopped. */
  replaced?: string[] | undefined;
  /** Present until the recovery code is confirmed: the part of `beside` that is deleted then. */
  superseded?: string[] | undefined;
}

/** The link code that this device shows. */
export interface ShownCode extends ReadKeys {
  /** When it was made; 0 once it must not be shown again. */
  at: number;
  /** The user's account key at that time, and when the code's number was last shown. A link must have the secret of both. */
  account?: string;
  numbered?: string;
  /** The hash of the index whose import has begun. */
  accepted?: string;
}

/** What is stored about the user's account, besides the module's keys and pins. */
export interface AccountRecord {
  /** Whether the server allows notes and device lists, unlike for a read-only token; absent before the first sign-in. */
  supported?: boolean;
  /** The last account keys that were replaced, numbered from 1. */
  replacements: { readonly number: number; readonly hash: string; readonly at: number }[];
  code?: ShownCode | undefined;
  /** This device has shown a link code while it was unlinked, and has not finished a link or restore since. */
  awaitsHistory?: boolean;
  /** When this device last merged an archive's pins into its own, in the server's microseconds. */
  pinsImported?: number;
  /** The history that this device is uploading for a new one. */
  link?: Export | undefined;
  /** The signature keys of the devices that this one has linked, by device ID. */
  linked: Record<string, string>;
  /** The recipients of the link codes that this device has used. */
  used: string[];
  backup?: Backup | undefined;
  /** A backup whose recovery code the user gets once it is whole. */
  next?: (Backup & ReadKeys) | undefined;
  /** The next recovery code must be confirmed. */
  confirms?: boolean;
  /** A revoked device had the backup's secret. */
  exposed?: boolean;
  /** Another device has disabled or replaced the backup, and whether a logout has failed for that reason. */
  stopped?: "unreported" | "reported" | undefined;
  /** The keys of the devices that this one has revoked, until it knows that none of them has the account key. */
  revoked?: string[];
  /** The account key may have been replaced, and the contacts and the backup have yet to learn of it. */
  replacing?: boolean;
  /** Changes of messages have been moved to a backup, so another backup must start with everything. */
  collected?: boolean;
  /** The number of each index that was imported, by directory. */
  imported: Record<string, number>;
}

const KEY = "account/record";
const replacementsMax = 1_000;

/** AccountState holds that record for as long as the layer is open. */
export class AccountState {
  /** This device is logging out. It confirms no message that its last backup may lack, and does not sign itself into the list again. */
  leaving = false;
  /** When the backup was last compared with the server's files, by this device's clock. */
  backupCheckedAt = 0;
  #shown = "";

  private constructor(
    readonly core: Core,
    readonly vault: Vault,
    readonly r: AccountRecord,
  ) {}

  static async load(core: Core, vault: Vault): Promise<AccountState> {
    return new AccountState(core, vault, (await vault.get<AccountRecord>(KEY)) ?? { replacements: [], linked: {}, used: [], imported: {} });
  }

  view(): Account {
    const account = this.vault.mls.account();
    const { backup, exposed, stopped } = this.r;
    const canLink = !!account?.holder && account.listed;
    return {
      state: !account ? "none" : account.listed ? "linked" : "unlinked",
      canLink,
      backup: !!backup,
      ...(backup?.at && { backedUpAt: new Date(backup.at) }),
      ...(exposed && canLink && !backup?.unread && { renewBackup: true }),
      ...(backup?.superseded && { unconfirmedCode: true }),
      ...(stopped && { backupStopped: true }),
    };
  }

  /** Resolves once the record and the module's changes are durable, and notifies the app if it would see a difference. */
  async save(): Promise<void> {
    this.vault.put(KEY, this.r);
    await this.vault.flush();
    const shown = JSON.stringify(this.view());
    if (shown !== this.#shown && !this.core.stopped) this.core.emit({ account: true });
    this.#shown = shown;
  }

  /** The number of the last replacement. */
  get replacements(): number {
    return this.r.replacements.at(-1)?.number ?? 0;
  }

  /** Stages that a user's account key was replaced. Each conversation with them takes its notice from here. */
  replaced(hash: string, serverNow: number): void {
    this.r.replacements = [...this.r.replacements, { number: this.replacements + 1, hash, at: serverNow * 1000 }].slice(-replacementsMax);
    this.vault.put(KEY, this.r);
  }
}
