import { useEffect, useId, useLayoutEffect, useRef, useState, type ClipboardEvent, type KeyboardEvent, type ReactNode } from "react";
import type { Conversation } from "@parleychat/client";
import { composing, touch } from "../base/device.ts";
import { bytesOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import type { Live, Person } from "../state/live.ts";
import type { Place } from "../ui/Menu.tsx";
import { MentionList } from "./MentionList.tsx";
import { mentionAt } from "../text/mentions.ts";
import { EmojiPicker, VoiceRecorder } from "../ui/on-demand.tsx";
import { matching, mentionable, peopleIn } from "../people/people.ts";
import { Quote } from "../text/Quote.tsx";
import { useComposer } from "./use-composer.ts";
import { may } from "../base/may.ts";
import { inputDirection } from "../text/direction.ts";
import { everyone } from "../text/everyone.ts";
import { useFeatures } from "../state/features.ts";
import { Part } from "../ui/parts.tsx";
import { useThreadRoot } from "../state/open-thread.ts";
import { PendingLink } from "../links/PendingLink.tsx";
import { inputKey } from "../base/thread.ts";
import { chunk } from "../ui/chunk.ts";
import { recordingsOf } from "../state/recordings.ts";
import { ComposerButtons } from "./ComposerButtons.tsx";
import { lengthLimit, lengthOf } from "../base/length-limit.ts";

const useAids = chunk(() => import("./WritingAids.tsx"));

const near = 0.8; // of the longest message: from here on the counter shows

interface Props {
  live: Live;
  conversation: Conversation;
  autoFocus: boolean;
  editLast: () => void;
  attach: (files: File[]) => void;
  createPoll: () => void;
  sent: () => void;
  /** Shown below the input. */
  children?: ReactNode;
}

/** Composer is where one writes. Enter sends, Shift and Enter makes a line. */
export function Composer({ live, conversation: c, autoFocus, editLast, attach, createPoll, sent, children }: Props) {
  const { id } = c;
  const offers = useFeatures();
  const thread = useThreadRoot(id);
  const label = thread ? t("Reply in thread") : t("Message");
  const { text, setText: write, send: submit, error, replyTo: answers, setReplyTo, editing, setEditing, link } = useComposer(id, { linkPreviews: offers("linkPreviews") });
  const done = () => setEditing(null);
  const [place, setPlace] = useState(0); // of the caret
  const [chosen, choose] = useState(0); // of those who could be mentioned
  const [put, putAway] = useState(-1); // the @ at which they were put away
  const [picker, setPicker] = useState<Place | null>(null);
  const inserted = useRef(-1); // where the caret goes after an emoji
  const field = useRef<HTMLTextAreaElement>(null);
  const microphone = useRef<HTMLButtonElement>(null);
  const [mounted, setMounted] = useState(false);
  const aids = useAids(mounted);
  const [recording, setRecording] = useState(!editing && recordingsOf(live).has(inputKey(id, thread)));
  const listId = useId();
  const max = live.client.bodyMax;
  const size = text.length * 3 > max * near ? bytesOf(text) : 0; // three bytes at most for a unit
  const limit = lengthLimit(c);
  const length = limit && lengthOf(text);
  const over = size > max || length > limit;
  const counter = length > limit * near ? `${length}/${limit}` : size > max * near && t("{count} bytes left|{count} bytes left", { count: max - size });
  const begun = c.kind === "direct" ? null : mentionAt(text, place);
  const all = !!begun && !editing && may.mentionEveryone(c) && everyone.name.startsWith(begun.name.toLowerCase());
  const people = [...mentionable(c, peopleIn(c), live), ...(all ? [everyone] : [])];
  const attaches = offers("attachments") && !editing && may.attach(c);
  const records = offers("voiceMessages") && !editing && may.attach(c);
  const polls = offers("polls") && !editing && may.poll(c);
  const found = begun && begun.from !== put ? matching(people, begun.name, 8) : [];

  useEffect(() => { if ((autoFocus && !touch()) || editing || answers) field.current?.focus(); }, [id, answers]);
  useEffect(() => setMounted(true), []);
  useLayoutEffect(() => { if (mounted && !recording) (microphone.current ?? field.current!).focus(); }, [recording]);
  useEffect(() => { if (editing) field.current!.setSelectionRange(text.length, text.length); }, []);
  useLayoutEffect(() => {
    const f = field.current!;
    if (CSS.supports("field-sizing", "content")) return;
    f.style.height = "auto";
    f.style.height = `${Math.min(f.scrollHeight + 2, 168)}px`;
  }, [text]);

  function mention(p: Person) {
    const alone = p === everyone || people.every((o) => o.user === p.user || o.name.toLocaleLowerCase() !== p.name.toLocaleLowerCase());
    const name = `@${alone ? p.name : p.user} `;
    write(text.slice(0, begun!.from) + name + text.slice(begun!.to).replace(/^ /, ""));
    const caret = begun!.from + name.length;
    setPlace(caret);
    requestAnimationFrame(() => { field.current?.focus(); field.current?.setSelectionRange(caret, caret); });
  }

  function insert(emoji: string) {
    const { selectionStart: from, selectionEnd: to } = field.current!;
    inserted.current = from + emoji.length;
    write(text.slice(0, from) + emoji + text.slice(to));
  }
  useLayoutEffect(() => {
    if (inserted.current < 0 || picker) return;
    field.current!.focus();
    field.current!.setSelectionRange(inserted.current, inserted.current);
    inserted.current = -1;
  }, [text]);

  function send() {
    void submit();
    if (editing || over || !text.trim()) return;
    sent();
    field.current?.focus();
  }

  function keys(e: KeyboardEvent) {
    if (composing(e)) return;
    const step = e.key === "ArrowDown" ? 1 : e.key === "ArrowUp" ? -1 : 0;
    const stop = () => { e.preventDefault(); e.stopPropagation(); };
    if (found.length > 0) {
      if (step) { stop(); return choose((chosen + step + found.length) % found.length); }
      if (e.key === "Enter" || e.key === "Tab") { stop(); return mention(found[Math.min(chosen, found.length - 1)]!); }
      if (e.key === "Escape") { stop(); return putAway(begun!.from); }
    }
    if (e.key === "Enter" && !e.shiftKey && !touch()) { e.preventDefault(); send(); }
    else if (e.key === "Escape" && editing) { stop(); done(); }
    else if (e.key === "Escape" && answers) { stop(); setReplyTo(null); }
    else if (e.key === "ArrowUp" && !text && !editing && !e.altKey) { stop(); editLast(); }
  }

  function paste(e: ClipboardEvent) {
    const files = [...(e.clipboardData?.files ?? [])];
    // Cells have a picture of them beside their text. A file's name may be text as well, but is no HTML.
    const cells = ["text/plain", "text/html"].every((type) => e.clipboardData?.types.includes(type));
    if (files.length === 0 || !attaches || cells) return;
    e.preventDefault();
    attach(files);
  }

  const caret = () => { setPlace(field.current!.selectionStart); choose(0); };
  const about = (editing || answers) && (
    <div className="about">
      <Icon name={editing ? "pencil" : "reply"} />
      <Quote message={editing ?? answers} live={live} />
      <button type="button" className="icon-button" aria-label={editing ? t("Cancel editing") : t("Cancel reply")} onClick={() => (editing ? done() : setReplyTo(null))}><Icon name="close" /></button>
    </div>
  );
  const form = (
    <form className="composer" onSubmit={(e) => { e.preventDefault(); send(); }}>
      {found.length > 0 && <MentionList id={listId} people={found} at={Math.min(chosen, found.length - 1)} choose={mention} />}
      {error && <p className="composer-error" role="alert">{error}</p>}
      {counter && !error && <span className={`counter ${over ? "over" : ""}`} role="status">{counter}</span>}
      {!recording && about}
      {link && <PendingLink link={link} focusInput={() => field.current!.focus()} />}
      <textarea
        ref={field} className="field-text" rows={1} dir={inputDirection(text, () => people)} placeholder={thread ? t("Reply") : label} aria-label={editing ? t("Edit message") : label} aria-invalid={over || undefined} enterKeyHint={touch() ? "enter" : "send"} value={text}
        aria-autocomplete={found.length > 0 ? "list" : undefined} aria-controls={found.length > 0 ? listId : undefined} aria-activedescendant={found.length > 0 ? `${listId}-${Math.min(chosen, found.length - 1)}` : undefined}
        onChange={(e) => { write(e.currentTarget.value); caret(); }}
        onSelect={() => { if (field.current!.selectionStart !== place) caret(); }}
        onBlur={() => live.client.typing(id, false)}
        onKeyDown={keys} onPaste={paste}
      />
      {aids && <aids.WritingAids field={field.current!} text={text} markdown={!!editing?.markdown} />}
      {/* These are shown before the input but follow it, so that Shift+Tab leads from it straight to the messages. */}
      <div className="composer-buttons">
        <Part part="ComposerButtons" conversation={c} insert={insert} attach={attaches ? attach : undefined}>
          <ComposerButtons pickEmoji={offers("emojiPicker") && setPicker} attach={attaches && attach} createPoll={polls && createPoll} />
        </Part>
      </div>
      {picker && <EmojiPicker at={picker} above choose={insert} close={() => setPicker(null)} />}
      {polls && !text && <button type="button" className="icon-button clip new-poll" aria-label={t("Create a poll")} onClick={createPoll}><Icon name="poll" /></button>}
      {records && !text && <button type="button" ref={microphone} className="icon-button clip record" aria-label={t("Record a voice message")} onClick={() => setRecording(true)}><Icon name="microphone" /></button>}
      <button className="send" aria-label={editing ? t("Save") : t("Send")} disabled={!text.trim()}><Icon name={editing ? "check" : "send"} /></button>
      {!recording && children}
    </form>
  );
  return <>{recording && <VoiceRecorder conversation={id} close={() => setRecording(false)} sent={sent}>{about}{children}</VoiceRecorder>}{form}</>;
}
