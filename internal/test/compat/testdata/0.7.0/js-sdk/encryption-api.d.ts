import type { ConversationId, Device, DeviceId, UserId } from "./api.js";
export interface Encryption {
    readonly protocol: "mls";
}
export interface DeviceNotice {
    readonly user: UserId;
    readonly after: number;
    readonly at: Date;
    readonly kind?: "device" | "identity";
}
export interface EncryptionStatus {
    readonly joined: boolean;
    readonly epoch: number;
    readonly authenticator: string;
    readonly waitingFor: readonly UserId[];
    readonly notices: readonly DeviceNotice[];
    readonly unverified?: readonly UnverifiedDevice[];
}
export interface UnverifiedDevice {
    readonly user: UserId;
    readonly device: DeviceId;
}
export interface SafetyNumber {
    readonly number: string;
    readonly verified: boolean;
    readonly qr?: string;
}
export interface EncryptionApi {
    status(id: ConversationId): Promise<EncryptionStatus>;
    safetyNumber(id: ConversationId, user: UserId): Promise<SafetyNumber | undefined>;
    verify(id: ConversationId, user: UserId, number?: string): Promise<void>;
    unverify(id: ConversationId, user: UserId): Promise<void>;
}
export interface Account {
    readonly state: "none" | "linked" | "unlinked";
    readonly canLink: boolean;
    readonly backup: boolean;
    readonly backedUpAt?: Date;
    readonly renewBackup?: boolean;
    readonly backupStopped?: boolean;
    readonly unconfirmedCode?: boolean;
}
export interface Progress {
    readonly phase: "upload" | "check" | "import";
    readonly done: number;
    readonly total: number;
}
export interface TransferOptions {
    readonly onProgress?: (progress: Progress) => void;
    readonly signal?: AbortSignal;
}
export interface LinkOptions extends TransferOptions {
    readonly confirm?: (number: string) => boolean | Promise<boolean>;
}
export interface ResendRequest {
    readonly user: UserId;
    readonly device: DeviceId;
    readonly seqs: readonly number[];
}
export type FailureReason = "mistyped_code" | "wrong_code_kind" | "used_code" | "other_user" | "unknown_device" | "no_backup" | "no_link" | "damaged" | "older" | "newer_format" | "oversized" | "not_linked" | "unsent" | "backup_missing" | "unfinished_import" | "untrusted_link" | "unconfirmed_link";
export interface DevicesApi extends EncryptionApi {
    account(): Promise<Account>;
    onAccount(listener: () => void): () => void;
    resetIdentity(): Promise<void>;
    linkCode(): Promise<string>;
    awaitLink(options?: LinkOptions): Promise<void>;
    describeLink(code: string): Promise<Device>;
    linkNumber(code: string): Promise<string>;
    link(code: string, options?: TransferOptions): Promise<void>;
    enableBackup(options?: TransferOptions): Promise<string>;
    requireCodeConfirmation(): Promise<void>;
    confirmRecoveryCode(code: string): Promise<void>;
    backUp(options?: TransferOptions): Promise<void>;
    disableBackup(): Promise<void>;
    restore(code: string, options?: TransferOptions): Promise<void>;
    revokeDevice(device: DeviceId, options?: TransferOptions): Promise<string | undefined>;
    resendRequests(id: ConversationId): Promise<readonly ResendRequest[]>;
    approveResend(id: ConversationId, user: UserId, device?: DeviceId): Promise<void>;
    lacking(id: ConversationId, seq: number): Promise<readonly UserId[]>;
    excluded(id: ConversationId, seq: number): Promise<readonly UserId[]>;
}
