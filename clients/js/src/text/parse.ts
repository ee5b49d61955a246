// Parses a person's message: formatting, lists, quotes, links and mentions.
import { withoutBidiControls } from "./characters.js";
import { splitAtBlocks, styled } from "./formatting.js";
import { withLinks } from "./links.js";
import { mentionFinder, withMentions, type MentionFinder } from "./mentions.js";
import type { Block, Inline, Mentionable, TextOptions } from "./tree.js";

/** Parses a text that is not Markdown. */
export function parseText(text: string, { people }: TextOptions = {}): Block[] {
  const mentionAt = mentionFinder(people);
  const paragraph = (prose: string): Block => ({ type: "paragraph", children: annotated(styled(prose, mentionAt), mentionAt) });
  const block = ({ type, start, lines }: Run): Block => {
    if (type === "list") return { type, ...(start > 0 && { start }), items: lines.map((line) => [paragraph(line)]) };
    const content = paragraph(lines.join("\n"));
    return type === "quote" ? { type, blocks: [content] } : content;
  };
  return splitAtBlocks(withoutBidiControls(text)).flatMap((part, i): Block[] =>
    i % 2 === 1 ? [{ type: "pre", text: part, language: "" }] : runsOf(part).map(block),
  );
}

/** Returns the IDs of the people whom a text mentions, each once. Pass them as `mentions` when you send it. */
export function mentionedUsers(text: string, people: readonly Mentionable[]): string[] {
  const usersIn = (node: Block | Inline): string[] => {
    if (typeof node === "string") return [];
    if (node.type === "mention") return [node.user];
    if (node.type === "list") return node.items.flat().flatMap(usersIn);
    if (node.type === "quote") return node.blocks.flatMap(usersIn);
    return "children" in node ? node.children.flatMap(usersIn) : [];
  };
  return text.includes("@") ? [...new Set(parseText(text, { people }).flatMap(usersIn))] : [];
}

/** Finds the links and the mentions outside code and links. */
export function annotated(inlines: readonly Inline[], mentionAt: MentionFinder): Inline[] {
  return inlines.flatMap((piece): Inline | Inline[] => {
    if (typeof piece === "string") return withLinks(piece).flatMap((p) => (typeof p === "string" ? withMentions(p, mentionAt) : p));
    return "text" in piece || piece.type === "link" ? piece : { ...piece, children: annotated(piece.children, mentionAt) };
  });
}

/** Consecutive lines of one kind, without their signs. `start` is a numbered list's first number, and otherwise 0. */
interface Run {
  type: "paragraph" | "quote" | "list";
  start: number;
  lines: string[];
}

/** A number that does not follow the previous one starts a new list, so that each item keeps the number that was typed. */
function runsOf(prose: string): Run[] {
  const runs: Run[] = [];
  for (const line of prose.split("\n")) {
    const [sign = "", digits] = /^(?:[-*>]|([1-9]\d?)\.) (?=\S)/.exec(line) ?? [];
    const type = sign === "" ? "paragraph" : sign === "> " ? "quote" : "list";
    const number = Number(digits ?? 0);
    const last = runs[runs.length - 1];
    const content = line.slice(sign.length);
    if (last?.type === type && number === (last.start > 0 ? last.start + last.lines.length : 0)) last.lines.push(content);
    else runs.push({ type, start: number, lines: [content] });
  }
  // Blocks have margins, so an empty line beside one adds nothing.
  for (const [i, { lines }] of runs.entries()) {
    if (i > 0 && lines[0] === "") lines.shift();
    if (i < runs.length - 1 && lines[lines.length - 1] === "") lines.pop();
  }
  return runs.filter(({ lines }) => lines.some(Boolean));
}
