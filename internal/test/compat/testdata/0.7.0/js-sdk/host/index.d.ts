export type * from "./host.js";
export { notificationOf } from "./notification.js";
export { eraseClient, openClient, repairClient } from "./open.js";
