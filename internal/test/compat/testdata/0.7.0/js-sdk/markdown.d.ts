export { parseMarkdown, plainMarkdown, type MarkdownOptions } from "./text/markdown.js";
