// How the API model's names read in Swift.

/**
 * Signatures by wire name, as `name(label parameter, …)`. They list the parameters that are not spread, in Swift's order.
 * Any other method keeps its name and order, and its first parameter has no label.
 */
export const signatures = {
  addMembers: "addMembers(_ users, to id)",
  archive: "setArchived(_ archive, for id)",
  block: "setBlocked(_ blocked, for user)",
  closePoll: "closePoll(_ seq, in id)",
  createChannel: "createChannel(title)",
  createDirect: "createDirect(with user)",
  createGroup: "createGroup(title, with users)",
  deleteForEveryone: "deleteForEveryone(_ seqs, in id)",
  deleteForMe: "deleteForMe(_ seqs, in id)",
  deleteRangeForMe: "deleteForMe(_ range, in id)",
  description: "description(of id)",
  discard: "discard(draftId)",
  drainOutbox: "drainOutbox(timeout)",
  download: "download(_ media, in id)",
  draftLists: "draftLists(in id)",
  drafts: "drafts(in id)",
  edit: "edit(_ seq, in id, text)",
  editData: "edit(_ seq, in id, data)",
  editCaption: "edit(_ seq, in id, caption)",
  edits: "edits(of seq, in id)",
  "encryption.approveResend": "approveResend(to user, in id, device)",
  "encryption.describeLink": "describeLink(code)",
  "encryption.excluded": "excluded(from seq, in id)",
  "encryption.lacking": "lacking(_ seq, in id)",
  "encryption.link": "link(code)",
  "encryption.linkNumber": "linkNumber(code)",
  "encryption.resendRequests": "resendRequests(in id)",
  "encryption.restore": "restore(code)",
  "encryption.safetyNumber": "safetyNumber(with user, in id)",
  "encryption.status": "status(of id)",
  "encryption.unverify": "unverify(_ user, in id)",
  "encryption.verify": "verify(_ user, in id, number)",
  eraseDirectory: "erase(directory, markerDirectory)",
  findConversation: "findConversation(externalId)",
  followThread: "setFollowing(_ following, thread root, in id)",
  forward: "forward(_ seq, from, to)",
  history: "history(of id)",
  invitations: "invitations(to id)",
  invite: "invite(to id)",
  join: "join(code)",
  jumpTo: "jump(to seq, in id, thread)",
  loadNewer: "loadNewer(in id, thread)",
  loadOlder: "loadOlder(in id, thread)",
  lookAtInvitation: "lookAtInvitation(code)",
  markRead: "markRead(_ id, upTo seq)",
  markThreadRead: "markThreadRead(_ root, in id, upTo seq)",
  markUnread: "setMarkedUnread(_ unread, for id)",
  matchRanges: "matchRanges(of query, in text)",
  members: "members(of id)",
  messages: "messages(in id)",
  pause: "pause(timeout)",
  pictureUrl: "pictureURL(of picture)",
  pin: "setPinned(_ pin, for id)",
  pinMessage: "setPinned(_ pinned, message seq, in id)",
  pinnedMessages: "pinnedMessages(in id)",
  presence: "presence(of users)",
  previewLink: "previewLink(_ url, in id, evenIfEncrypted)",
  previews: "fetchPreviews(of ids)",
  profiles: "profiles(of users)",
  react: "react(_ emoji, to seq, in id)",
  removeMembers: "removeMembers(_ users, from id)",
  rename: "rename(_ id, to title)",
  repairDirectory: "repair(directory, markerDirectory, installation)",
  report: "report(_ seqs, in id, reason, quotes)",
  resend: "resend(draftId)",
  revoke: "revoke(device)",
  send: "send(_ text, to id)",
  sendData: "send(_ data, kind, to id)",
  sendFile: "sendFile(_ path, to id, caption)",
  sendFileBytes: "sendFile(_ data, to id, caption)",
  sendFiles: "sendFiles(_ files, to id, caption)",
  sendPoll: "sendPoll(_ question, options, to id)",
  setRole: "setRole(_ role, of user, in id)",
  setTimer: "setTimer(_ seconds, for id)",
  silence: "silence(_ user, in id, until)",
  retryReply: "retryReply(_ seq, in id)",
  stopReply: "stopReply(_ seq, in id)",
  subscribe: "events(in id)",
  takeBackInvitation: "revokeInvitation(code)",
  threadSummary: "threadSummary(_ root, in id)",
  threads: "threads(in id, after)",
  timeline: "timeline(of id, around, thread, collapseThreads)",
  typing: "setTyping(_ active, in id)",
  upload: "upload(_ path, to id, type)",
  uploadBytes: "upload(_ data, to id, type)",
  uploadGroupPicture: "uploadGroupPicture(_ path, for id, type)",
  url: "url(of media, in id, name)",
  vote: "vote(_ options, on seq, in id)",
  voters: "voters(of seq, in id, option, after)",
};

/** ParleyNotifications reads payloads without the engine, because an iOS extension must not open a client. */
export const omittedMethods = new Set(["notificationOf", "readNotification"]);

/** `open` takes the first two as parameters, and Swift speaks only the binary subprotocol. */
export const omittedFields = new Set(["OpenOptions.url", "OpenOptions.directory", "OpenOptions.subprotocol"]);

/** Methods that need no open client, but too little time to be worth an engine of their own. */
export const onClient = new Set(["matchRanges"]);

/** Methods that add to the outbox. They ignore a late cancellation, because an app that saw it would send a duplicate. */
export const committing = new Set(["send", "sendData", "sendFile", "sendFileBytes", "sendFiles", "sendPoll", "resend", "forward"]);

/** Structs that have a counterpart in Swift or in hand-written code. */
export const replaced = { SeqRange: "ClosedRange<Int>", Failure: "ParleyError" };

/** Input structs that are a field of another. */
export const nested = new Set(["PermissionChange"]);

/** Parameters and input fields that are file URLs. */
export const files = new Set(["path", "directory", "markerDirectory"]);

/** Results that are not of the model's type. */
export const results = { url: "URL" };

/** Optional lists and flags for which absent differs from empty and false, besides those of a `…Change`. */
export const staysOptional = new Set([
  "Conversation.may",
  "Conversation.members",
  "Profile.hideReads",
  "OpenOptions.encryption",
  "CreateOptions.openHistory",
  "ChannelOptions.openHistory",
]);

export const identifiable = new Set(["Conversation", "Device", "Draft"]);

export const groups = { encryption: "ParleyClient.Encryption", push: "ParleyClient.Push" };
