// The interface between the core and the encryption layer, which is a separate entry point.
import type { DevicesApi, EncryptionApi } from "../encryption-api.js";
import type { MessageRecord, Span } from "../store.js";
import type { Init } from "../wire/codec.js";
import type * as wire from "../wire/schema.js";
import type { Translated } from "./conversation.js";
import type { Session } from "./session.js";

/** Where a file is uploaded or downloaded. */
export interface Ticket {
  readonly media: string;
  readonly url: string;
}

/** Translates between the core's plaintext and the server's ciphertext. Every promise settles when its session ends. */
export interface Layer {
  readonly calls: LayerCalls;
  readonly devices: DeviceCalls;
  /** Whether a confirmation of decrypted messages is about to be sent. */
  readonly reporting: boolean;
  /** A session has begun, or has finished a sync. */
  attached(s: Session): void;
  /** The server has few key packages left. */
  keysLow(s: Session): void;
  /** The server has a new direct note for this device. */
  noteArrived(s: Session): void;
  /** The core has news of an encrypted conversation, or has forgotten it. */
  changed(id: string): void;
  /** Whether a draft can be encrypted now. If not, the layer prepares the group and then pumps the outbox. */
  ready(s: Session, id: string): boolean;
  /** A draft was cancelled, so the layer must not keep its plaintext. */
  discarded(id: string): void;
  /** Up to which sequence the watermarks may rise. */
  markable(id: string): number;
  /** The sequence after which the key store has a copy of every decrypted message, if it has the conversation. */
  copiedAfter(id: string): number | undefined;
  /** The app has marked messages as read, whether or not that moves the watermark. */
  marked(id: string, seq: number): void;
  /** The app has marked messages of `ConversationRecord.unseen` read. Resolves once that is durable. */
  seen(id: string, spans: readonly Span[]): Promise<void>;
  request(s: Session, id: string, q: Init<wire.Request>): Promise<wire.ServerMessage>;
  /** Translates a push in place. Pushes of one conversation resolve in order. */
  push(s: Session, id: string, m: wire.ServerMessage): Promise<void>;
  preview(s: Session, id: string, m: wire.Message): Promise<Translated>;
  close(): Promise<void>;
}

/** What any tab can ask of the layer. Arguments and results can be posted. */
export interface LayerCalls extends EncryptionApi, Pick<DevicesApi, "resendRequests" | "approveResend" | "lacking" | "excluded"> {
  /**
   * Encrypts a file, stores its key, and returns the ciphertext and where to upload it. If the file is that of an `earlier` ticket,
   * the ciphertext is the same, and so is the ticket unless its URL is empty.
   */
  sealFile(id: string, file: Blob, type: string, earlier?: Ticket): Promise<Ticket & { readonly blob: Blob }>;
  /** Downloads and decrypts a file. Resolves with undefined if it is from before encryption began. */
  openFile(id: string, media: string): Promise<Blob | undefined>;
  /** For a host, which encrypts files itself: stores the key of a ciphertext, and returns where to upload it. */
  keepFile(id: string, file: Pick<wire.FileKey, "key" | "sha256" | "type">, size: number): Promise<Ticket>;
  /**
   * For a host: the keys that may open a file, or undefined if it is from before encryption began.
   * With `settled` it first waits for the conversation's pending changes.
   */
  fileKeys(id: string, media: string, settled?: boolean): Promise<wire.FileKey[] | undefined>;
  /** For a search: the sequences that the key store may have a message for, and those that it does not lack. */
  decryptedRanges(id: string): Promise<{ readonly stored: Span[]; readonly have: Span[] }>;
  /** For a search: the key store's messages in some spans. `names` are candidates for their authors. */
  decrypted(id: string, spans: readonly Span[], names: readonly string[]): Promise<MessageRecord[]>;
}

/** The calls about the user's account. `call` names one for its progress and for `abort`; the argument is a code or a device. */
export type DeviceCalls = {
  readonly [N in Exclude<keyof DevicesApi, keyof LayerCalls | "onAccount">]: (call: string, argument: string) => ReturnType<DevicesApi[N]>;
} & {
  /** Waits until a link has arrived, and returns the number to confirm. That is empty if its import has begun. */
  readonly awaitOffer: (call: string) => Promise<string>;
  /** Deletes that link and its code, and rejects with `unconfirmed_link`. */
  readonly declineLink: (call: string) => Promise<never>;
  /** Prepares a logout. Unless `force` is empty, a failed backup does not stop it. */
  readonly leave: (call: string, force: string) => Promise<void>;
  /** Undoes `leave`. */
  readonly stay: (call: string) => Promise<void>;
  readonly abort: (call: string) => Promise<void>;
};
