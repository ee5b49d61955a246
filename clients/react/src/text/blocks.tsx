// Renders a parsed text. markdown.tsx adds the blocks that only Markdown has.
import { Fragment, type ReactNode } from "react";
import { taskOf, type Block, type Inline, type Link } from "@parleychat/client/text";
import { handle } from "./direction.ts";
import { highlighted, highlighter, type Highlighter } from "./highlight.tsx";
import { t } from "../base/i18n.ts";
import { useFeatures } from "../state/features.ts";
import { useProvided } from "../state/live.ts";
import { Icon } from "../ui/Icon.tsx";

interface Options {
  matches: readonly string[];
  /** Renders a block in another way, or returns undefined. */
  special?: ((block: Block, matches: readonly string[]) => ReactNode) | undefined;
}

/** `end` goes into the last block, which must then be a paragraph. */
export function renderBlocks(blocks: readonly Block[], options: Options, end?: ReactNode): ReactNode {
  return blocks.map((block, i) => (
    <Fragment key={i}>{options.special?.(block, options.matches) ?? renderBlock(block, options, i === blocks.length - 1 && end)}</Fragment>
  ));
}

function renderBlock(block: Block, options: Options, end: ReactNode): ReactNode {
  switch (block.type) {
    case "paragraph":
      return (
        <p className={block.children.length === 0 ? "text-end" : undefined}>
          {renderInlines(block.children, options.matches)}
          {end}
        </p>
      );
    case "quote":
      return <blockquote>{renderBlocks(block.blocks, options)}</blockquote>;
    case "list": {
      const items = block.items.map((item, i) => renderItem(item, i, options));
      if (block.start === undefined) return <ul dir="auto">{items}</ul>;
      const extraDigits = String(block.start + items.length - 1).length - 2; // the padding fits two
      return (
        <ol dir="auto" start={block.start} style={extraDigits > 0 ? { marginInlineStart: `${extraDigits}ch` } : undefined}>
          {items}
        </ol>
      );
    }
    case "pre":
      return (
        <code className="code-block" dir="auto">
          {highlighted(block.text, options.matches)}
        </code>
      );
    default:
      return null;
  }
}

function renderItem(item: readonly Block[], key: number, options: Options): ReactNode {
  const task = taskOf(item);
  return (
    <li key={key} className={task && "task"}>
      {task && (
        <span role="img" aria-label={task.done ? t("Completed") : t("Not completed")}>
          {task.done && <Icon name="check" />}
        </span>
      )}
      {renderBlocks(task?.blocks ?? item, options)}
    </li>
  );
}

/** A mention by ID, which tells two members of one name apart, shows the name unless the app asks for IDs. */
function Mention({ user, text, children }: { user: string; text: string; children: ReactNode }) {
  const offers = useFeatures();
  const live = useProvided();
  const name = text === `@${user}` && !offers("userIds") ? live?.person(user).name : undefined;
  return (
    <b className="mention" dir="auto">
      {name && name.toLowerCase() !== user.toLowerCase() ? `@${name}` : children}
    </b>
  );
}

export function renderInlines(inlines: readonly Inline[], matches: readonly string[]): ReactNode {
  return renderPieces(inlines, highlighter(inlines.map(textOf).join(""), matches));
}

function textOf(inline: Inline): string {
  if (typeof inline === "string") return inline;
  return "text" in inline ? inline.text : inline.children.map(textOf).join("");
}

function renderPieces(inlines: readonly Inline[], mark: Highlighter): ReactNode {
  return inlines.map((inline, i) => <Fragment key={i}>{renderInline(inline, mark)}</Fragment>);
}

/** A phone number, whose groups would be in reverse order in right-to-left text. */
const phoneNumber = /\+\d[\d ()-]{5,18}\d\b|\b0\d{1,4}(?: \d{2,4}){2,4}\b/;
/** These parts have a direction of their own, and do not decide that of the sentence. */
const isolated = new RegExp(`(${phoneNumber.source}|${handle.source})`, "u");

function renderWords(text: string, mark: Highlighter): ReactNode {
  return text.split(isolated).map((part, i) =>
    i % 2 ? (
      <bdi key={i} dir={part[0] === "@" ? "auto" : "ltr"}>
        {mark(part)}
      </bdi>
    ) : (
      mark(part)
    ),
  );
}

function renderInline(inline: Inline, mark: Highlighter): ReactNode {
  if (typeof inline === "string") return renderWords(inline, mark);
  switch (inline.type) {
    case "link":
      return renderLink(inline, mark);
    case "mention":
      return <Mention {...inline}>{mark(inline.text)}</Mention>;
    case "code":
      return (
        <code className="code-inline" dir="auto">
          {mark(inline.text)}
        </code>
      );
    default:
      return <inline.type>{renderPieces(inline.children, mark)}</inline.type>;
  }
}

/** The browser decides which host an address has. It is shown also if the address spells it otherwise, as with look-alike letters. */
function renderLink({ href, host, children }: Link, mark: Highlighter): ReactNode {
  const label = renderPieces(children, mark);
  let url: URL;
  try {
    url = new URL(href);
  } catch {
    return label;
  }
  const evident = !host && href.toLowerCase().startsWith(`${url.protocol}//${url.hostname}`);
  return (
    <a href={url.href} dir={host ? "auto" : "ltr"} target="_blank" rel="noopener noreferrer nofollow">
      {label}
      {!evident && <bdi className="link-host" dir="ltr">{`(${url.hostname || host})`}</bdi>}
    </a>
  );
}
