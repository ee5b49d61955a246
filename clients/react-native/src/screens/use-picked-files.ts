import type { Conversation } from "@parleychat/client";
import type { ComposerState } from "@parleychat/react/hooks";
import type { HostClient } from "@parleychat/client/host";
import { explain, inputKey, mentionsFor, t, useLive, useThreadRoot } from "@parleychat/react/internal";
import { useRef, useState } from "react";
import { filesMax, type PickedFile } from "../picked-file.ts";
import { warningFor } from "./position-warning.ts";

/** The files that wait in the composer. They are sent as one message, with its text as the caption. */
export function usePickedFiles(conversation: Conversation, composer: ComposerState) {
  const live = useLive();
  const thread = useThreadRoot(conversation.id);
  const [files, setFiles] = useState<readonly PickedFile[]>([]);
  const [{ busy, error }, setState] = useState({ busy: false, error: "" });
  const [original, setOriginal] = useState(false);
  const [warnings] = useState(() => new WeakMap<PickedFile, string>());
  const outgoing = files.slice(0, filesMax).map((file) => (original && file.original) || file);
  const running = useRef(false); // a second tap can come before the next render

  async function run(work: () => Promise<void>): Promise<void> {
    if (running.current) return;
    running.current = true;
    setState({ busy: true, error: "" });
    const failure = await work().then(() => "", explain);
    running.current = false;
    setState({ busy: false, error: failure });
  }

  const add = (pick: () => Promise<readonly PickedFile[]>) =>
    run(async () => {
      const picked = await pick();
      for (const file of picked.flatMap((each) => (each.original ? [each, each.original] : each)))
        warnings.set(file, await warningFor(file));
      setFiles((before) => [...before, ...picked]);
    });

  const send = () =>
    run(async () => {
      const { text } = composer;
      const caption = text.trim();
      const options = { caption, ...mentionsFor(caption, conversation, live), ...live.placement(conversation.id, thread) };
      await (live.client as HostClient).sendFiles(conversation.id, outgoing, options);
      setOriginal(false);
      setFiles(files.slice(filesMax));
      composer.setReplyTo(null);
      const typed = live.begun(inputKey(conversation.id, thread)); // the user may have gone on typing
      if (typed.startsWith(text)) composer.setText(typed.slice(text.length));
    });

  const tooMany = files.length > filesMax;
  return {
    files,
    busy,
    error: error || (tooMany ? t("Only the first {count} files will be sent.", { count: filesMax }) : ""),
    warning: outgoing.flatMap((file) => warnings.get(file) || []).join("\n"),
    original,
    setOriginal,
    add,
    send,
    remove: (index: number) => void run(async () => setFiles(files.filter((_, i) => i !== index))),
  };
}
