// The chunk that the composer fetches once it is shown.
import { useLayoutEffect, useRef, useState } from "react";
import { composing } from "../base/device.ts";
import { t } from "../base/i18n.ts";
import { useFeatures } from "../state/features.ts";
import { applyEdit, continueList, emojiNameAt, toggleStyle } from "./edits.ts";
import { EmojiSuggestions } from "./EmojiSuggestions.tsx";
import "../styles/writing.css";

const shortcuts: Record<string, string> = { b: "*", i: "_" };

/** WritingAids adds formatting keys and buttons, continued lists and emoji suggestions to the composer's input. */
export function WritingAids({ field, text, markdown }: { field: HTMLTextAreaElement; text: string; markdown: boolean }) {
  const offers = useFeatures();
  const bar = useRef<HTMLDivElement>(null);
  const [selection, setSelection] = useState<readonly [number, number] | null>(null);
  const style = (marker: string) => applyEdit(field, toggleStyle(field.value, field.selectionStart, field.selectionEnd, marker));

  useLayoutEffect(() => {
    const listening = new AbortController();
    const options = { signal: listening.signal };
    const look = () => {
      if (field.matches(":focus")) setSelection([field.selectionStart, field.selectionEnd]);
    };
    const left = ({ relatedTarget }: FocusEvent) => {
      if (relatedTarget !== field && !bar.current?.contains(relatedTarget as Node | null)) setSelection(null);
    };
    const keys = (e: KeyboardEvent) => {
      // Ctrl+B moves the caret on a Mac. On a keyboard without Latin letters, the key's position counts.
      const command = /Mac|iPhone|iPad/.test(navigator.userAgent) ? e.metaKey : e.ctrlKey;
      const marker = shortcuts[(e.key > "~" ? e.code.slice("Key".length) : e.key).toLowerCase()];
      if (!command || !marker || e.altKey || e.shiftKey || markdown || composing(e)) return;
      e.preventDefault();
      style(marker);
    };
    let editing = false; // WebKit also reports the line break of the edit
    const breakLine = (e: InputEvent) => {
      if (editing || e.inputType !== "insertLineBreak" || !e.cancelable || field.selectionStart !== field.selectionEnd) return;
      const edit = continueList(field.value, field.selectionStart);
      if (!edit) return;
      e.preventDefault();
      editing = true;
      applyEdit(field, edit);
      editing = false;
    };
    field.addEventListener("keydown", keys, options);
    field.addEventListener("beforeinput", breakLine, options);
    field.form!.addEventListener("focusout", left, options);
    for (const name of ["selectionchange", "input", "focusin"]) field.ownerDocument.addEventListener(name, look, options);
    field.dataset.aids = "";
    look();
    return () => listening.abort();
  }, [field, markdown]);

  if (!selection || !text) return null;
  const [start, end] = selection;
  if (start === end) {
    const name = offers("emojiPicker") && emojiNameAt(text, end);
    return name ? <EmojiSuggestions field={field} name={name} /> : null;
  }
  if (markdown) return null; // its markers differ
  const buttons = [
    ["*", t("Bold"), "b", "B"],
    ["_", t("Italic"), "i", "I"],
    ["~", t("Strikethrough"), "s", "S"],
    ["`", t("Code"), "code", "<>"],
  ] as const;
  return (
    <div className="format-bar" ref={bar} role="group" aria-label={t("Formatting")} onMouseDown={(e) => e.preventDefault()}>
      {buttons.map(([marker, label, Sample, letter]) => (
        <button key={marker} type="button" className="icon-button" aria-label={label} title={label} onClick={() => style(marker)}>
          <Sample aria-hidden="true">{letter}</Sample>
        </button>
      ))}
    </div>
  );
}
