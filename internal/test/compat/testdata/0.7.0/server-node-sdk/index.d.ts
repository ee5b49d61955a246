export type { Attachment, StreamedAttachment } from "./attachment.js";
export { Parley, type FeedPage } from "./client.js";
export { ParleyError } from "./error.js";
export { signToken, type TokenOptions } from "./token.js";
export type { CallOptions, KeyedOptions, Options } from "./transport.js";
export type * from "./types.gen.js";
export { verifyWebhook, type RequestHeaders } from "./webhook.js";
