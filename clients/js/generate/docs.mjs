// The documentation of the API model. A type or field without an entry keeps its TypeScript comment.

const methods = {
  open: "Opens the stores and starts to connect. It does not wait for a connection.",
  close: "Disconnects and closes the stores. Queued messages are sent after the client is opened again.",
  erase: "Closes the client and deletes everything that it stores on this device.",
  logOut:
    "Sends the outbox, backs up, removes this device from the account, and erases it. " +
    "Without `force`, it fails and erases nothing if a draft is unsent or a step fails.",
  eraseDirectory: "Deletes the stores in a directory that no client has open: for logging out when opening fails.",
  repairDirectory:
    "Call it after `store_broken`, while no client is open, with the values that the client is opened with. " +
    "It replaces damaged databases with empty ones, keeps the outbox if that is readable, and returns the replaced paths.",
  reconnect: "Tries to connect at once. Call it when the network changes.",
  pause:
    "Call it when the app leaves the foreground. It stops confirming deliveries so that notifications arrive, " +
    "sends the outbox for up to `timeout` (5 seconds by default), and disconnects.",
  resume: "Reconnects and syncs after `pause`.",
  readNotification: "Like `notificationOf`, but fetches and decrypts the text of an encrypted message.",
  notificationOf: "Returns what to display for a push payload, or nothing if the payload is not Parley's.",
  matchRanges: "Returns the parts of a text that match a search query.",

  events: "All events from now on. A slow consumer loses nothing: waiting events are merged.",
  subscribe: "The events of one conversation from now on. A slow consumer loses nothing: waiting events are merged.",
  conversationChanges: "The list of conversations, and then its changes.",
  draftLists: "The drafts of a conversation, now and after each change.",

  conversations: "Returns all conversations on this device, including archived ones: pinned ones first, then by their newest message.",
  conversation: "Returns a conversation if this device has it.",
  previews: "Fetches the last message of each conversation, for rows that come into view. The newest 50 are fetched automatically.",
  list: "Returns a page of the server's list of conversations, with previews.",
  badge: "Returns the unread counts from the server.",
  findConversation: "Finds the user's conversation with an external ID, on the device or else on the server.",

  send:
    "Adds a text message to the outbox, and returns when it is stored on this device, also while offline. " +
    "After `outbox_full`, `too_large` or `store_full`, nothing was stored.",
  sendData: "Adds a message of another kind than text to the outbox, as `send` does.",
  sendFile:
    "Copies a file into the outbox, and returns when it is stored on this device, also while offline. It is sent in order with " +
    "the conversation's other messages. After `no_media`, `too_large`, `store_full` or `outbox_full`, nothing was stored.",
  sendFileBytes: "Adds bytes to the outbox as a file. Give it a `name` or a `type`.",
  sendFiles: "Adds one message with up to 10 files to the outbox, as `sendFile` does.",
  timeline:
    "The rows of a chat screen, now and after each change: up to 200 consecutive messages, and the drafts. " +
    "It opens at the sequence `around`, or at the newest message. With `thread`, it has that root and its replies. " +
    "With `collapseThreads`, it leaves out thread-only replies: mark it with `timelineOnly`.",
  loadOlder: "Adds a page of older messages to the conversation's open timelines, or to those of a `thread`.",
  loadNewer: "Adds a page of newer messages to the conversation's open timelines, or to those of a `thread`.",
  jumpTo: "Moves the conversation's open timelines, or those of a `thread`, to a sequence or to the newest message.",
  editCaption: "Replaces the caption of one of the user's own messages with files.",
  forward:
    "Adds a copy of a message to the outbox of another conversation. Attachments need a connection. " +
    "The server can read what is forwarded from an encrypted conversation to a plain one.",
  drafts: "Returns the drafts of a conversation that are queued, failed, or sent and not yet among its messages, oldest first.",
  resend: "Queues a failed draft again, and returns the draft that replaces it.",
  discard: "Deletes a failed draft, or cancels one whose files are not uploaded yet.",
  messages:
    "Returns what this device holds of a range, without asking the server. " +
    "By default the range is the whole conversation. It covers at most the last 1,000 sequences of the range.",
  history:
    "Returns a page of messages, and fetches those that this device lacks. " +
    "Set at most one of `before`, `after` and `around`; without them, it returns the newest.",
  search:
    "Finds messages whose text, caption or file names contain every part of the query. The server searches plain messages. " +
    "This device searches encrypted ones, and everything that it holds while it is offline.",

  streamReply:
    "Starts a text message that readers see grow. In an encrypted conversation, or without a connection, only the final text is sent.",
  replySeq: "Returns the reply's sequence once its placeholder is stored, or 0 if only the final text is sent.",
  replyAppend: "Adds text to the reply. It fails with `too_large` for a part that does not fit.",
  replyFinish: "Stores the reply, by default with all that was appended. After a failure it can be called again.",
  replyStopped:
    "Waits, and returns true when a reader stops the reply, or false when it is finished. It fails if the server refuses the reply.",
  replyFail: "Ends the reply as failed, with all that was appended.",
  retryReply: "Sends the user's question to a failed reply again, as a new message.",
  stopReply: "Asks the writer of a streamed reply to finish it.",

  edit: "Replaces the text of one of the user's own messages. Without a connection, the edit is queued.",
  editData: "Replaces the data of one of the user's own messages.",
  edits: "Returns all versions of a message, oldest first.",
  deleteForEveryone: "Deletes messages for all members: the user's own, or as an admin those of others.",
  deleteForMe: "Deletes messages on all of the user's devices. The user must have read them.",
  deleteRangeForMe: "Deletes a range of messages on all of the user's devices. The user must have read them.",
  react: "Sets the user's reaction to a message. An empty `emoji` removes it. Without a connection, the reaction is queued.",
  report:
    "Reports up to 20 messages to the operator. `quotes` discloses the text of encrypted ones: one for each sequence, empty for none.",

  upload:
    "Uploads a file, encrypted if the conversation is, and returns the ID to send in `media`. " +
    "`type` is a media type such as image/jpeg, by default that of the path's extension. It needs a connection and is not retried.",
  uploadBytes: "Uploads bytes as `upload` uploads a file.",
  uploadPicture: "Uploads a profile picture, and returns the reference to pass to `setProfile`.",
  uploadGroupPicture: "Uploads the picture of a group or channel that is not encrypted, and returns the reference to pass to `describe`.",
  download: "Returns an attachment of a message or a draft as a decrypted file. One that is cached needs no connection.",
  url:
    "Returns a temporary URL of an attachment. An encrypted one is downloaded, and gets a file URL. " +
    "With `name`, a browser saves the download under that name.",
  pictureUrl: "Returns a temporary URL for an uploaded picture. Any other `picture` is returned unchanged and unchecked.",

  supports: "Whether the server offered a feature in the last session.",
  pinMessage: "Pins a message for all members, or removes its pin. It needs a connection.",
  pinnedMessages: "The pinned messages that this device can show, the latest pin first.",
  sendPoll: "Adds a poll to the outbox: a question of up to 300 characters, and 2 to 12 options of up to 100.",
  vote: "Replaces the user's vote with these indexes of options. An empty list retracts it. It needs a connection.",
  closePoll: "Closes a poll permanently, as its author or an admin.",
  voters: "A page of the users who chose an option. It fails for an anonymous poll, and in a channel.",
  previewLink:
    "Has the server fetch a link, and returns the card to pass to `send`. There is none after a failure, " +
    "or in an encrypted conversation without `evenIfEncrypted`, because the server learns the URL.",
  markThreadRead: "Marks a thread's replies up to `seq` as read, by default all. It works offline.",
  followThread: "Makes a thread's later replies unread and notified for the user, or ends that.",
  threadSummary: "A thread's summary from the server, also if the user cannot see its root.",
  threads: "A page of the conversation's threads, from the server.",
  markRead: "Marks the messages up to `seq` as read, by default all. It works offline.",
  markUnread: "Sets or clears a conversation's unread mark on all of the user's devices.",
  mute: "Mutes a conversation on all of the user's devices until a time. Without a time, it unmutes.",
  archive: "Archives a conversation, or moves it back to the list.",
  pin: "Pins or unpins a conversation.",
  block:
    "Blocks or unblocks a user, and returns the direct conversation with them. Messages sent while they were blocked are never delivered.",

  createDirect: "Returns the direct conversation with a user, and creates it if needed.",
  createGroup: "Creates a group that the user owns.",
  createChannel: "Creates a channel, in which admins send and followers read.",
  rename: "Sets the title of a group or channel.",
  description: "Returns the description of a group or channel.",
  describe: "Changes a conversation's description, picture or metadata, or turns on encryption.",
  govern: "Changes what a group allows. Absent values stay as they are.",
  control: "Freezes a group or channel, or changes its slow mode or permissions. Absent values stay as they are.",
  silence: "Stops a member of a lower role from writing until a time. Without a time, it ends the silence.",
  setTimer: "Makes new messages disappear after a time from an hour to a year. Zero turns that off.",
  addMembers: "Adds users to a group.",
  removeMembers: "Removes users from a group.",
  leave: "Leaves a group or channel.",
  setRole: "Makes a member an owner, an admin or an ordinary member.",
  members: "Fetches the members, including the user.",
  invite: "Creates a code with which others can join.",
  invitations: "Returns a conversation's invitation codes.",
  takeBackInvitation: "Revokes an invitation code.",
  lookAtInvitation: "Returns the conversation that a code leads to, without joining it.",
  join: "Joins the conversation that a code leads to.",

  presence: "Returns whether users are online.",
  watch: "Sets the conversations that are on the screen, at most 8. Presence, typing and streamed text arrive only for these.",
  typing: "Reports that the user is typing, or has stopped. Call it at each key.",
  devices: "Returns the user's devices.",
  revoke: "Signs one of the user's devices out permanently.",
  profiles: "Returns the profiles of users, from memory where they are known.",
  searchUsers:
    "Finds users by display name, best match first: 20 by default and at most 50. " +
    "It fails with `unsupported` unless the server runs with `--user-search`.",
  setProfile: "Changes the user's profile. Absent values stay as they are.",

  "push.set":
    "Registers this device's push address in place of the previous one. Call it at every start. " +
    "It fails with `unsupported` if the server is not configured for the provider.",
  "push.remove": "Stops notifications to this device.",
  "push.settings": "Returns the push services that the server supports, and this device's address.",

  "encryption.status": "Returns the state of a conversation's encryption. It works offline.",
  "encryption.safetyNumber": "Returns the safety number with a user, or nothing while they or this device are not in the group.",
  "encryption.verify":
    "Marks the safety number as verified. " +
    "Pass the `number` that the users compared: the call fails with `too_late` if it has changed since. " +
    "It fails with `not_allowed` while the user has an unlinked device.",
  "encryption.unverify": "Removes the mark that `verify` set.",
  "encryption.account": "Returns this device's place in the user's account. It works offline.",
  "encryption.accounts": "This device's place in the user's account, now and whenever it may have changed.",
  "encryption.resetIdentity": "Makes a new account key that has signed only this device. Contacts get a notice.",
  "encryption.linkCode": "On a new device: returns the code to show. It is the same until it is used, or is a day old.",
  "encryption.awaitLink": "On a new device: returns once another has linked it and the history is imported. It also waits while offline.",
  "encryption.describeLink": "On an old device: checks a link code, and returns the device for the user to confirm.",
  "encryption.linkNumber":
    "On either device: returns six digits for a link code. Have the user compare them before the new device calls `awaitLink`.",
  "encryption.link":
    "On an old device: signs the new one, and uploads the account key and the history for it. After a failure, the same call resumes.",
  "encryption.enableBackup":
    "Writes a backup, which replaces the one that this device has read, and returns its recovery code. No device keeps the code.",
  "encryption.backUp": "Appends the changes to the backup now. This also happens automatically.",
  "encryption.disableBackup": "Deletes the backup from the server.",
  "encryption.restore": "Imports the history and the account key from the backup. After a failure, the same call resumes.",
  "encryption.revokeDevice":
    "Revokes a device. If it was linked, this replaces the account key and any backup, and returns the new recovery code.",
  "encryption.resendRequests": "Returns the requests for resent messages that need the user's approval.",
  "encryption.approveResend":
    "Approves what one device has requested so far. Without `device`, it fails with `bad_request` if several of the user's ask.",
  "encryption.lacking": "Returns the members who have not confirmed one of the user's messages, or have not been shown it.",
  "encryption.excluded": "Returns the members who joined after one of the user's messages, and so cannot read it.",
};

const types = {
  AccountState: "Whether the user's account key has signed this device.",
  "AddMembersOptions.shareHistory":
    "Lets the new members read earlier messages, except encrypted ones. It needs an admin who can read all of them.",
  AmendedEvent: "Earlier messages were edited, deleted or reacted to, or have disappeared.",
  "AmendedEvent.again": "More of this range may have changed: read again what you show of it.",
  Audience: "Who may see whether a user is online. `shared` means users who share a conversation with them.",
  Badge: "Unread counts over the conversations that are neither muted nor archived.",
  "Badge.mentions": "Unread mentions, which also count in muted and archived conversations.",
  "ClientState.user": "The user that the token names.",
  "ClientState.bodyMax": "The server's limit for a message, in bytes of UTF-8.",
  Connection: "The state of the connection to the server.",
  "Connection.retryAt": "While offline: when the next attempt is due.",
  "Connection.error": "Why there is no connection. Unless it has stopped, the client keeps trying.",
  ConnectionEvent: "The connection changed.",
  "ControlChange.slowMode": "The time between two messages of a member, up to an hour. Zero ends slow mode.",
  "Controls.slowMode": "The time between two messages of a member, or zero. Admins are exempt.",
  ConnectionStatus: "`stopped` is final: open a new client.",
  "Conversation.title": "Empty for a direct conversation, which has a `peer`.",
  "Conversation.externalId": "The ID that the app's backend gave it.",
  "Conversation.timer": "The time after which new messages disappear; zero for never.",
  "Conversation.size": "The number of members, including a channel's followers.",
  "Conversation.peer": "The other user of a direct conversation. Its `user` is empty once that user is erased.",
  "Conversation.last": "The highest sequence that this device knows of.",
  "Conversation.delivered": "The sequence up to which the user has received messages.",
  "Conversation.read": "The sequence up to which the user has read.",
  "Conversation.blocked": "Whether the user has blocked the peer.",
  "Conversation.mutedUntil": "Set while it is muted.",
  "Conversation.preview": "The newest message, if this device holds it; see `previews`.",
  "Conversation.members":
    "The other members, if this device knows all of them: " +
    "always in a direct conversation, and in a group after `members` or an own message.",
  "Conversation.left": "The user is no longer a member. Stored messages stay readable.",
  ConversationEvent: "A conversation is new or has changed.",
  "CreateOptions.encrypted": "Turns on end-to-end encryption, also if the conversation exists.",
  "DescriptionChange.encrypted": "Turns on end-to-end encryption permanently, in a direct conversation or a group.",
  "DescriptionChange.picture": "A reference from `uploadGroupPicture`, or a URL.",
  "Device.current": "Whether it is this device.",
  "DirectOptions.encrypted": "Turns on end-to-end encryption, also if the conversation exists.",
  Draft: "A message in the outbox.",
  "Draft.id": "Identifies the draft, also after a restart.",
  "Draft.status": "",
  "Draft.seq": "Set once it is sent.",
  "Draft.error": "Set if it has failed.",
  DraftEvent: "A draft was queued, sent or discarded, or has failed.",
  DraftStatus: "`queued`: stored on this device. `sent`: stored by the server. `failed`: refused permanently; call `resend` or `discard`.",
  Edit: "One version of a message.",
  EncryptionEvent: "The status or a safety number of an encrypted conversation changed.",
  Failure: "Why a connection, a draft or the store failed.",
  FailureCode: "Why something failed. Most codes are the server's.",
  "FailureCode.closed": "The client was closed.",
  "FailureCode.encrypted": "The call is not possible in an encrypted conversation, or this client has no encryption.",
  "FailureCode.erased": "The store was erased.",
  "FailureCode.internal": "A fault in the SDK. The log has the details.",
  "FailureCode.interrupted": "The response was lost. The server may or may not have carried out the request.",
  "FailureCode.network": "There is no connection.",
  "FailureCode.other_user": "The store belongs to another user than the token.",
  "FailureCode.outbox_full": "The outbox holds 10,000 drafts or 64 MiB.",
  "FailureCode.protocol": "The server reports that this client is broken or too old.",
  "FailureCode.refused": "A refusal whose code this SDK does not know. The message names it.",
  "FailureCode.rejected": "The server's moderation hook refused a message. The message has the reason, for the user.",
  "FailureCode.replaced": "A newer client has taken over this outbox.",
  "FailureCode.restored": "The draft was sent, and was lost when the server was restored from a backup.",
  "FailureCode.stale_epoch": "The conversation's keys kept changing during the call. Try again.",
  "FailureCode.store_broken": "The store cannot be read or written.",
  "FailureCode.store_full": "The disk is full. Nothing was stored.",
  "FailureCode.token": "The token function failed, or returned something that is not a token.",
  "FailureCode.unknown": "This device does not have the conversation, message or draft.",
  FailureReason: "The cause of a failure about codes, archives or logging out.",
  GoneEvent: "A conversation no longer exists for this user.",
  HeldMessages: "What this device holds of a range.",
  "HeldMessages.holes": "The sequences that it lacks.",
  Invitation: "A code with which others can join a group or follow a channel.",
  "Invitation.left": "How many more users can join with it. Absent if there is no limit.",
  Invited: "The conversation that an invitation leads to.",
  Item: "A message, or sequences with nothing to show.",
  ListPage: "A page of the list, by newest message. A `preview` has only the start of a long text, and no data.",
  "ListPage.next": "Pass it as `after` for the next page. Absent on the last page.",
  "ListQuery.archived": "Lists only the archived conversations.",
  "ListQuery.after": "`next` of the previous page.",
  Member: "A member of a conversation, and how far they have received and read.",
  "Member.name": "The display name, or empty.",
  "Member.picture": "A reference to the profile picture, or empty.",
  "Message.from": "The sender. Empty for a user who was erased.",
  "Message.at": "By the server's clock. Order messages by `seq`, not by this.",
  "Message.editedAt": "Set if it was edited.",
  "Message.importedAt": "The original time of an imported message.",
  "Message.deleted": "Whether it was deleted for everyone. It then has no text, data or media.",
  "Message.stream": "With `number`, the idempotency key that the sender's device gave it.",
  "Message.own": "Whether the user sent it, from any device.",
  MessagesEvent: "The next messages of a conversation, in order.",
  "MessagesEvent.hole": "Sequences between the previous event and these items, which `history` fetches.",
  NotificationAction:
    "`show`: show it in place of the notification with the same tag. " +
    "`remove`: remove the notification with the tag, unless its sequence is higher. `badge`: only set the badge.",
  "OpenOptions.newDevice": "Continues as a new device, and keeps the outbox. Set it when the user signs in again after `revoked`.",
  "OpenOptions.subprotocol": "Default `proto`. `json` is for debugging.",
  "OpenOptions.messagesMax":
    "How many messages the device keeps. Beyond that, it drops the oldest of the least recently used conversations. Default 100,000.",
  "OpenOptions.catchUpMax":
    "How many missed messages of a conversation are fetched after an absence. After more, events report a hole. Default 1,000.",
  Page: "Consecutive messages of a conversation.",
  "Page.before": "Whether there are earlier messages.",
  "Page.after": "Whether there are later messages.",
  "Page.partial": "The server was unreachable, so this is only what the device holds. Ask again when the connection is back.",
  Presence: "Whether a user is online.",
  "Presence.lastSeen": "Set while the user is offline, if it is known.",
  "Presence.hidden": "The user hides their presence.",
  PresenceEvent: "A user came online or went offline.",
  Profile: "A user's profile.",
  "Profile.lastSeenTo": "Only in the user's own profile.",
  "Profile.hideReads": "Only in the user's own profile: direct conversations have no read receipts, in either direction.",
  "Profile.metadata": "Only in the user's own profile: what the app's backend has set.",
  PermissionChange: "The least role for each permission to change. Absent values stay as they are.",
  ProfileEvent: "A profile changed.",
  "PushAddress.address": "An APNs device token in hexadecimal, an FCM registration token or a Firebase installation ID.",
  PushNotification: "What to display for a push payload.",
  "PushNotification.action": "",
  PushRegistration: "This device's registered push address.",
  Reaction: "An emoji, and the users who reacted with it.",
  "Reaction.mine": "Whether the user is among them.",
  RestoredEvent: "The server was restored from a backup. Drop the messages from this sequence on; their replacements follow.",
  SeqRange: "The sequences `from` to `to`, both included.",
  StoppedEvent: "The client has stopped permanently.",
  SystemEvent: "The change that a message of kind `system` reports.",
  "Attachment.duration": "The length of a video or a recording.",
  "FileDetails.duration": "The length of a video or a recording.",
  "OutgoingFile.duration": "The length of a video or a recording.",
  "Connection.editWindow": "While online: for how long after sending an author can edit a message. Absent without a limit.",
  TroubleEvent: "The store is full or was cleared, or a queued edit or reaction was refused. The client continues.",
  TypingEvent: "A user is typing, or has stopped. It ends by itself after 6 seconds.",
  Withheld: "Sequences that have nothing to show to this user.",
};

/** Fields that messages, drafts and their options have in common. */
const shared = {
  mentions: "Up to 50 members, who are notified even if they muted the conversation.",
  media: "The IDs of up to 10 attachments; see `upload` and `download`.",
};

const foreign =
  /\b(undefined|Promise|resolves|rejects|Uint8Array|Blob|AbortSignal|ParleyError|IndexedDB|JavaScript|tabs?)\b|Date\.now|\*\/|\/\*/;

const docs = { ...types, ...Object.fromEntries(Object.entries(methods).map(([name, doc]) => [name + "()", doc])) };

/** Returns the documentation of a type, a `Type.member` or a `method()`, on one line. */
export function docOf(path, comment) {
  const doc =
    docs[path] ??
    shared[path.match(/^(?:Draft|Message|\w+Options)\.(\w+)$/)?.[1]] ??
    comment.replace(/\s+/g, " ").replaceAll("`Client.", "`");
  if (foreign.test(doc)) throw new Error(`${path}: reword "${doc}" for Kotlin and Swift in generate/docs.mjs`);
  return doc;
}
