// The chunk that Text.tsx fetches for the first Markdown message. Importing it from anywhere else adds it to the first load.
import type { ReactNode } from "react";
import type { Block } from "@parleychat/client/text";
import { renderInlines } from "./blocks.tsx";
import { CodeBlock } from "./CodeBlock.tsx";
import { Table } from "./Table.tsx";
import "../styles/markdown.css";

export { parseMarkdown, plainMarkdown } from "@parleychat/client/markdown";

/** Renders the blocks that only Markdown has, and returns undefined for the others. */
export function renderBlock(block: Block, matches: readonly string[]): ReactNode {
  switch (block.type) {
    case "heading":
      // Each is one level below the conversation's title, so that no message can break the page's outline.
      return block.children.length > 0 && <h3 data-level={block.level}>{renderInlines(block.children, matches)}</h3>;
    case "pre":
      return <CodeBlock code={block.text} language={block.language} matches={matches} />;
    case "table":
      return <Table table={block} matches={matches} />;
    case "rule":
      return <hr />;
    default:
      return undefined;
  }
}
