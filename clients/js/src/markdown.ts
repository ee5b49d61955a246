// The entry point @parleychat/client/markdown. It is about as large as the rest of the SDK, so import it on demand.
export { parseMarkdown, plainMarkdown, type MarkdownOptions } from "./text/markdown.js";
