import { useEffect, useLayoutEffect, useRef, useState, type KeyboardEvent } from "react";
import { composing, touch } from "../base/device.ts";
import { quick } from "./emoji.ts";
import { chosenTone, hands, loadEmoji, searchEmoji, type Emoji } from "./emoji-data.ts";
import { language, mirror, t } from "../base/i18n.ts";
import { kept } from "../base/kept.ts";
import type { Place } from "../ui/Menu.tsx";

interface Props {
  at: Place;
  above?: boolean; // `at` is its lower edge
  mine?: string | undefined; // the user's reaction
  choose: (emoji: string) => void;
  close: () => void;
}

const columns = 8; // as in picker.css
const resultsMax = 20 * columns;
const edge = 8; // free pixels around it
const fallback = quick.map((e): Emoji => ({ name: e, group: 0, tones: [e], words: "" }));

const groups = (): [number, string, string][] => [
  [0, "😀", t("Smileys")],
  [1, "👋", t("People")],
  [3, "🐶", t("Animals and nature")],
  [4, "🍎", t("Food and drink")],
  [5, "🚗", t("Travel and places")],
  [6, "⚽", t("Activities")],
  [7, "💡", t("Objects")],
  [8, "🔣", t("Symbols")],
  [9, "🏁", t("Flags")],
];

/** EmojiPicker chooses an emoji by category or by search. Enter picks the first result, and the arrow keys move in the grid. */
export function EmojiPicker({ at, above, mine, choose, close }: Props) {
  const box = useRef<HTMLDialogElement>(null);
  const field = useRef<HTMLInputElement>(null);
  const grid = useRef<HTMLDivElement>(null);
  const [all, setAll] = useState<readonly Emoji[] | "failed" | null>(null);
  const [query, setQuery] = useState("");
  const [group, setGroup] = useState(0);
  const [tone, setTone] = useState(chosenTone);
  const { locale } = language();

  useEffect(() => {
    loadEmoji(locale ?? navigator.language).then(setAll, () => setAll("failed"));
  }, [locale]);
  useLayoutEffect(() => {
    const before = document.activeElement as HTMLElement | null;
    const d = box.current!;
    const place = () => {
      const left = language().dir === "rtl" ? at.x - d.offsetWidth : at.x;
      d.style.left = `${Math.max(edge, Math.min(left, innerWidth - d.offsetWidth - edge))}px`;
      d.style.top = `${Math.max(edge, Math.min(at.y - (above ? d.offsetHeight : 0), innerHeight - d.offsetHeight - edge))}px`;
    };
    d.showModal();
    place();
    if (touch()) d.focus(); // the on-screen keyboard would cover the emoji
    addEventListener("resize", place);
    return () => {
      removeEventListener("resize", place);
      d.close();
      before?.focus?.({ preventScroll: true });
    };
  }, []);

  const searching = query.trim() !== "";
  const shown =
    all === "failed"
      ? fallback
      : !all
        ? []
        : searching
          ? searchEmoji(all, query).slice(0, resultsMax)
          : all.filter((e) => e.group === group);
  const toned = (e: Emoji) => e.tones[tone] ?? e.tones[0]!;
  const pick = (e: Emoji) => {
    close();
    choose(toned(e));
  };
  const cells = () => [...grid.current!.querySelectorAll("button")];

  function fieldKeys(e: KeyboardEvent) {
    if (composing(e) || !["Enter", "ArrowDown", "Escape"].includes(e.key)) return;
    e.preventDefault();
    if (e.key === "Escape") close();
    else if (e.key === "ArrowDown") cells()[0]?.focus();
    else if (searching && shown[0]) pick(shown[0]);
  }

  function gridKeys(e: KeyboardEvent) {
    const step = { ArrowRight: mirror(1), ArrowLeft: mirror(-1), ArrowDown: columns, ArrowUp: -columns }[e.key];
    if (!step) return;
    e.preventDefault();
    const buttons = cells();
    const next = buttons.indexOf(e.target as HTMLButtonElement) + step;
    (next < 0 ? field.current : buttons[next])?.focus();
  }

  const title = searching ? t("Search results") : groups().find(([id]) => id === group)![2];
  return (
    <dialog
      ref={box}
      className="emoji-picker"
      aria-label={t("Emoji")}
      tabIndex={-1}
      onCancel={(e) => {
        e.preventDefault();
        close();
      }}
      onClick={(e) => {
        if (e.target === box.current) close();
      }}
    >
      <div className="emoji-search">
        <input
          ref={field}
          className="input"
          placeholder={t("Search emoji")}
          aria-label={t("Search emoji")}
          autoComplete="off"
          dir="auto"
          maxLength={60}
          value={query}
          onChange={(e) => setQuery(e.currentTarget.value)}
          onKeyDown={fieldKeys}
        />
        <select
          aria-label={t("Skin tone")}
          value={hands[tone]}
          onChange={(e) => {
            kept.set("skin-tone", e.currentTarget.value);
            setTone(e.currentTarget.selectedIndex);
          }}
        >
          {hands.map((hand) => (
            <option key={hand} value={hand}>
              {hand}
            </option>
          ))}
        </select>
      </div>
      <div className="emoji-groups" role="group" aria-label={t("Categories")}>
        {groups().map(([id, icon, name]) => (
          <button
            type="button"
            key={id}
            title={name}
            aria-label={name}
            aria-pressed={!searching && id === group}
            onClick={() => {
              setGroup(id);
              setQuery("");
            }}
          >
            {icon}
          </button>
        ))}
      </div>
      <p className="emoji-status" role="status">
        {all === "failed"
          ? t("More emoji couldn’t be loaded. Check your connection and reload the page.")
          : !all
            ? t("Loading…")
            : shown.length === 0
              ? t("No emoji found")
              : title}
      </p>
      <div key={searching ? query : group} ref={grid} className="emoji-grid" role="group" aria-label={title} onKeyDown={gridKeys}>
        {shown.map((e, i) => (
          <button
            type="button"
            key={e.tones[0]}
            tabIndex={i === 0 ? 0 : -1}
            title={e.name}
            aria-label={e.name}
            aria-current={toned(e) === mine || undefined}
            onClick={() => pick(e)}
          >
            {toned(e)}
          </button>
        ))}
      </div>
    </dialog>
  );
}
