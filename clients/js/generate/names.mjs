// What the API model cannot read from TypeScript. A path is `Struct.field`, `method.parameter`, or a method for its result.

/** Names for anonymous types by their path, and for types whose names the native platforms use. */
export const names = {
  Kind: "MessageKind",
  Range: "SeqRange",
  Progress: "TransferProgress",
  Held: "HeldMessages",
  "Account.state": "AccountState",
  "CallError.code": "FailureCode",
  "ControlChange.permissions": "PermissionChange",
  "DeviceNotice.kind": "NoticeKind",
  "Draft.status": "DraftStatus",
  "Message.unreadable": "UnreadableReason",
  "OpenOptions.subprotocol": "Subprotocol",
  "PushAddress.provider": "PushProvider",
  "PushNotification.action": "NotificationAction",
  "PushSettings.registered": "PushRegistration",
  "SearchSkipped.encrypted": "SkippedMessages",
  "SystemEvent.type": "SystemEventType",
  "TransferProgress.phase": "TransferPhase",
  "addMembers.options": "AddMembersOptions",
  "createChannel.options": "ChannelOptions",
  "createDirect.options": "DirectOptions",
  "govern.policy": "PolicyChange",
  "invite.limits": "InvitationLimits",
  "logOut.options": "LogOutOptions",
  "messages.range": "HeldQuery",
  "setProfile.change": "ProfileChange",
  "setRole.role": "Role",
  "streamReply.extras": "ReplyOptions",
};

/** Numbers of 32 bits, by their path or its last part. All others have 64. */
export const ints = new Set([
  "limit",
  "unread",
  "mentions",
  "count",
  "uses",
  "left",
  "conversations",
  "badge",
  "bodyMax",
  "maxLength",
  "messagesMax",
  "catchUpMax",
  "start",
  "end",
  "width",
  "height",
  "waveform",
  "failures",
  "Badge.threads",
  "Badge.total",
  "PushNotification.total",
  "totalUnread",
  "maxChoices",
  "Poll.voters",
  "vote.options",
  "voters.option",
  "Conversation.size",
  "Invited.size",
]);

/** The units of durations. */
export const durations = {
  "CallError.retryAfter": "ms",
  "pause.timeout": "ms",
  "drainOutbox.timeout": "ms",
  "Connection.editWindow": "ms",
  "Connection.deleteWindow": "ms",
  "Attachment.duration": "ms",
  "CallSummary.duration": "ms",
  "PushNotification.ring": "ms",
  "FileDetails.duration": "ms",
  "OutgoingFile.duration": "ms",
  "ControlChange.slowMode": "s",
  "Controls.slowMode": "s",
  "Conversation.timer": "s",
  "SystemEvent.timer": "s",
  "setTimer.seconds": "s",
};

/** The value that stands for unknown ones, where it is not `unknown`. */
export const fallbacks = { FailureCode: "refused", AttachmentKind: "document" };

/** Structs that stay one parameter. */
export const unspread = new Set(["SeqRange", "OpenOptions", "NotificationTexts"]);

/** Structs that apps do not see. */
export const internal = new Set(["CallError", "ClientState", "ConversationChanges"]);

/** Methods that each SDK wraps by hand. */
export const manual = new Set([
  "open",
  "close",
  "erase",
  "logOut",
  "conversationChanges",
  "streamReply",
  "replySeq",
  "replyAppend",
  "replyFinish",
  "replyFail",
  "replyStopped",
]);
