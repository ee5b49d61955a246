// @parleychat/client/host: runs the SDK on a platform's own sockets, files and SQLite. See docs/sdk/phones.md.
export type * from "./host.js";
export { notificationOf } from "./notification.js";
export { eraseClient, openClient, repairClient } from "./open.js";
