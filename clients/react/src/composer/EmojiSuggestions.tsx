import { useEffect, useId, useLayoutEffect, useState } from "react";
import { composing } from "../base/device.ts";
import { language, t } from "../base/i18n.ts";
import { chosenTone, loadEmoji, searchEmoji, type Emoji } from "../reactions/emoji-data.ts";
import { applyEdit, emojiNameAt } from "./edits.ts";

const shownMax = 5;

/** Searches in the user's language, and then in English, in which people know names such as `:thumbsup:`. */
async function suggest(name: string): Promise<Emoji[]> {
  const query = name.replace(/[:_]/g, " ").trim().toLowerCase();
  for (const locale of [language().locale ?? navigator.language, "en"]) {
    const all = await loadEmoji(locale);
    const found = new Set([...searchEmoji(all, query), ...all.filter((e) => e.name.replaceAll(" ", "").startsWith(query))]);
    if (found.size > 0) return [...found].slice(0, shownMax);
  }
  return [];
}

const toned = (emoji: Emoji): string => emoji.tones[chosenTone()] ?? emoji.tones[0]!;

/** EmojiSuggestions lists the emoji for a name before the caret, such as `:thumb`. The focus stays in the input. */
export function EmojiSuggestions({ field, name }: { field: HTMLTextAreaElement; name: string }) {
  const id = useId();
  const [{ found, at }, setList] = useState({ found: [] as Emoji[], at: 0 });
  const [dismissed, setDismissed] = useState(false);
  const shown = found.length > 0 && !dismissed;

  useEffect(() => {
    let stale = false;
    void suggest(name)
      .catch(() => []) // the data cannot be fetched, and the name stays text
      .then((found) => stale || setList({ found, at: 0 }));
    return () => {
      stale = true;
    };
  }, [name]);

  function choose(emoji: Emoji) {
    const to = field.selectionStart;
    applyEdit(field, { from: to - emojiNameAt(field.value, to).length, to, text: toned(emoji) });
  }

  useLayoutEffect(() => {
    if (!shown) return;
    const keys = (e: KeyboardEvent) => {
      if (composing(e) || e.shiftKey || e.altKey) return;
      const step = { ArrowDown: 1, ArrowUp: -1 }[e.key];
      if (step) setList({ found, at: (at + step + found.length) % found.length });
      else if (e.key === "Enter" || e.key === "Tab") choose(found[at]!);
      else if (e.key === "Escape") setDismissed(true);
      else return;
      e.preventDefault();
      e.stopImmediatePropagation();
    };
    const attributes = Object.entries({ "aria-autocomplete": "list", "aria-controls": id, "aria-activedescendant": `${id}-${at}` });
    for (const [attribute, value] of attributes) field.setAttribute(attribute, value);
    field.addEventListener("keydown", keys, true);
    return () => {
      for (const [attribute] of attributes) field.removeAttribute(attribute);
      field.removeEventListener("keydown", keys, true);
    };
  });

  if (!shown) return null;
  return (
    <ul className="mention-list emoji-list" id={id} role="listbox" aria-label={t("Insert emoji")} onMouseDown={(e) => e.preventDefault()}>
      {found.map((emoji, i) => (
        <li key={emoji.name} id={`${id}-${i}`} className="option" role="option" aria-selected={i === at} onClick={() => choose(emoji)}>
          <b aria-hidden="true">{toned(emoji)}</b>
          <span className="one-line">{emoji.name}</span>
        </li>
      ))}
    </ul>
  );
}
