// Turns markdown-it's tokens into the tree. No HTML is ever produced.
import type { Token } from "markdown-it/browser";
import { withoutBidiControls } from "./characters.js";
import { addressMax } from "./links.js";
import { joined, textOf, type Alignment, type Block, type Inline } from "./tree.js";

/** A token with those that it encloses. */
interface Node {
  token: Token;
  children: Node[];
}

/** Deeper elements lose their style and keep their content. */
const depthMax = 64;

function nested(tokens: readonly Token[]): Node[] {
  const stack: Node[][] = [[]];
  for (const token of tokens) {
    const siblings = stack[stack.length - 1]!;
    if (token.nesting < 0) {
      stack.pop();
    } else if (token.nesting > 0 && stack.length > depthMax) {
      stack.push(siblings);
    } else {
      const node = { token, children: token.children ? nested(token.children) : [] };
      siblings.push(node);
      if (token.nesting > 0) stack.push(node.children);
    }
  }
  return stack[0]!;
}

/** Returns the blocks of a document. The content of each paragraph, heading and cell passes through `finish`. */
export function blocksOf(tokens: readonly Token[], finish: (inlines: Inline[]) => Inline[]): Block[] {
  const content = (node: Node) => finish(inlinesOf(node.children, false));
  function block(node: Node): Block {
    const { token, children } = node;
    switch (token.type) {
      case "heading_open":
        return { type: "heading", level: Number(token.tag.slice(1)), children: content(node) };
      case "fence":
      case "code_block":
        return { type: "pre", text: token.content.replace(/\n$/, ""), language: /^[\w#+.-]{0,32}/.exec(token.info.trim())![0] };
      case "blockquote_open":
        return { type: "quote", blocks: children.map(block) };
      case "bullet_list_open":
        return { type: "list", items: children.map((item) => item.children.map(block)) };
      case "ordered_list_open":
        return { type: "list", start: Number(token.attrGet("start") ?? 1), items: children.map((item) => item.children.map(block)) };
      case "table_open": {
        const rows = children.flatMap((section) => section.children);
        const align = rows[0]!.children.map((cell) => String(cell.token.attrGet("style")).split(":")[1] as Alignment);
        return { type: "table", align, rows: rows.map((row) => row.children.map(content)) };
      }
      case "hr":
        return { type: "rule" };
      default:
        return { type: "paragraph", children: content(node) };
    }
  }
  return nested(tokens).map(block);
}

function inlinesOf(nodes: readonly Node[], inLink: boolean): Inline[] {
  return joined(
    nodes.flatMap(({ token, children }): Inline | Inline[] => {
      switch (token.type) {
        case "inline":
          return inlinesOf(children, inLink);
        case "strong_open":
        case "em_open":
        case "s_open":
          return { type: token.tag as "strong" | "em" | "s", children: inlinesOf(children, inLink) };
        case "code_inline":
          return { type: "code", text: token.content };
        case "softbreak":
        case "hardbreak":
          return "\n";
        case "link_open":
        case "image": {
          const label = inlinesOf(children, true);
          return inLink ? label : link(String(token.attrGet("href") ?? token.attrGet("src")), label);
        }
        default:
          return withoutBidiControls(token.content); // an entity can stand for one
      }
    }),
  );
}

/** markdown-it has converted the host to ASCII. A user name or an escape in it does not match. */
const destination = /^https?:\/\/([\w.-]{1,253}|\[[\da-f:]{2,39}\])(?::\d{1,5})?(?:[/?#]|$)|^mailto:([\w.+-]{1,64}@[\w.-]{1,253})$/i;

/** Returns a link, or only its label if the destination is not allowed. */
function link(href: string, label: Inline[]): Inline | Inline[] {
  const match = href.length <= addressMax ? destination.exec(href) : null;
  if (!match) return label;
  const host = (match[1] ?? match[2]!).toLowerCase();
  // An address with a path shows its host. Any other label could seem to continue in the text around it.
  if (textOf(label) === href && match[0].endsWith("/")) return { type: "link", href, children: label };
  // A long label could push the host out of sight, so it stays text, and the host itself is the link.
  if (!/^.{0,120}$/.test(textOf(label))) return [...label, { type: "link", href, children: [], host }];
  return { type: "link", href, children: label, host };
}
