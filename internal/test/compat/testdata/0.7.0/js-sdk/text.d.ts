export type { Alignment, Block, Inline, Link, Mentionable, TextOptions } from "./text/tree.js";
export { isBlank } from "./text/characters.js";
export { plainText } from "./text/formatting.js";
export { mentionedUsers, parseText } from "./text/parse.js";
export { taskOf, type Task } from "./text/task.js";
