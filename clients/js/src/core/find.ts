// The code, loaded on demand, that finds something in a large account without reading all of it.
export { findMention } from "./find-mention.js";
export { searchMembers } from "./search-members.js";
export { timelinePage } from "./timeline-page.js";
