import { createContext, useContext, useMemo, useState, type ReactNode } from "react";
import { parseText, plainText } from "@parleychat/client/text";
import { Matches } from "./highlight.tsx";
import { t } from "../base/i18n.ts";
import type { Person } from "../state/live.ts";
import { renderBlocks, renderInlines } from "./blocks.tsx";
import { folded } from "./fold.ts";
import { chunk } from "../ui/chunk.ts";

/** Until the renderer has arrived, or if it cannot be loaded, Markdown is shown as a person's text. */
const useMarkdown = chunk(() => import("./markdown.tsx"));

/** Whether texts are folded after a few lines. */
export const BriefContext = createContext(false);

interface Props {
  text: string;
  mentions?: readonly Person[];
  markdown?: boolean | undefined;
  /** The text is incomplete, so its open styles are closed. */
  streaming?: boolean | undefined;
  unfolded?: boolean; // also after it is no longer set
  children?: ReactNode;
}

/** Text shows what somebody wrote, as text: with formatting, links and
 * mentions; nothing else does anything. Its children, the time, stand at the end of the last line. */
export function Text({ text, mentions = [], markdown = false, streaming = false, unfolded = streaming, children }: Props) {
  const [whole, setWhole] = useState(unfolded);
  const matches = useContext(Matches);
  const brief = useContext(BriefContext);
  const renderer = useMarkdown(markdown);
  const parse = renderer?.parseMarkdown ?? parseText;
  const matched = useMemo(() => {
    if (matches.length === 0) return false;
    const shown = (renderer?.plainMarkdown ?? plainText)(text);
    return matches.some((match) => shown.includes(match) || text.includes(match));
  }, [text, matches, renderer]);
  const head = whole || matched ? undefined : folded(text, markdown, brief);
  const unfinished = streaming || head !== undefined;
  const blocks = useMemo(
    () => parse(head ?? text, { people: mentions, streaming: unfinished }),
    [head ?? text, renderer, unfinished, mentions.map((p) => p.user + p.name).join()],
  );
  const end = (
    <>
      {head !== undefined && (
        <>
          …{" "}
          <button className="more" onClick={() => setWhole(true)}>
            {t("Read more")}
          </button>
        </>
      )}
      {children}
    </>
  );
  const last = blocks.at(-1);
  const lastLine = last?.type === "paragraph" ? last.children : undefined;
  const before = lastLine ? blocks.slice(0, -1) : blocks;
  if (!markdown && before.length === 0)
    return (
      <p className="body" dir="auto">
        {renderInlines(lastLine ?? [], matches)}
        {end}
      </p>
    );
  // One array, so that a paragraph keeps its element, and the reader's selection, when another block follows it.
  return (
    <div className={markdown ? "body text-blocks markdown" : "body text-blocks"} dir="auto">
      {renderBlocks(lastLine ? blocks : [...blocks, { type: "paragraph", children: [] }], { matches, special: renderer?.renderBlock }, end)}
    </div>
  );
}
