import { useMemo, type ReactNode } from "react";
import { SugarHigh, tokenize } from "sugar-high/core";
import { lang, languages } from "sugar-high/lang";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { toast } from "../ui/Toasts.tsx";
import { highlighted } from "./highlight.tsx";

/** The characters of a block that get colours. */
const colouredMax = 6000;
/** Colours also end after 300 of the signs at which a lexer can look ahead to the end of the block. */
const affordable = /^[^</]*(?:[</][^</]*){0,300}/;
const colouredTypes = new Set(["keyword", "string", "class", "property", "entity", "comment"]);

interface Props {
  code: string;
  language: string;
  matches: readonly string[];
}

/** CodeBlock shows code with its language and a copy button. Search matches take the place of its colours. */
export function CodeBlock({ code, language, matches }: Props) {
  const tokens = useMemo(() => coloured(code, language), [code, language]);
  async function copy() {
    try {
      await navigator.clipboard.writeText(code); // there is no clipboard without HTTPS
      toast(t("Copied"));
    } catch {
      toast(t("Couldn’t copy to the clipboard."));
    }
  }
  return (
    <div className="text-code" dir="ltr">
      <div className="text-code-bar">
        <span>{language}</span>
        <button type="button" onClick={() => void copy()}>
          <Icon name="copy" />
          {t("Copy")}
        </button>
      </div>
      <pre tabIndex={0}>
        <code>{matches.some((match) => code.includes(match)) ? highlighted(code, matches) : tokens}</code>
      </pre>
    </div>
  );
}

function coloured(code: string, language: string): ReactNode {
  const id = lang(language);
  if (!id || id === "plaintext") return code;
  const head = affordable.exec(code.slice(0, colouredMax))![0];
  const tokens = tokenize(head, languages.find((known) => known.id === id)?.config);
  if (tokens.map(([, text]) => text).join("") !== head) return code; // what is shown must be what is copied
  const nodes: ReactNode[] = [];
  let uncoloured = "";
  for (const [number, text] of tokens) {
    const type = SugarHigh.TokenTypes[number]!;
    // The lexer can split a surrogate pair, which two elements would show as two broken characters.
    if (!colouredTypes.has(type) || /^[\ud800-\udfff]$/.test(text)) {
      uncoloured += text;
      continue;
    }
    nodes.push(
      uncoloured,
      <span key={nodes.length} data-token={type}>
        {text}
      </span>,
    );
    uncoloured = "";
  }
  return [...nodes, uncoloured + code.slice(head.length)];
}
