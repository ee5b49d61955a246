import { useRef, useState } from "react";
import type { Conversation, Failure } from "@parleychat/client";
import { isBlank } from "@parleychat/client/text";
import { spanText } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { inputKey } from "../base/thread.ts";
import { useLive } from "../state/live.ts";
import { useThreadRoot } from "../state/open-thread.ts";
import { explain } from "../ui/Toasts.tsx";
import { serverNow } from "../base/server-time.ts";

export const pollLimits = { question: 300, option: 100, options: 12 };
const durations = [0, 3_600, 86_400, 7 * 86_400]; // seconds

/** The state of a new poll. A blank option follows the last filled one, and blank ones are not sent. */
export function usePollForm(c: Conversation, sent: () => void) {
  const live = useLive();
  const thread = useThreadRoot(c.id);
  const [question, setQuestion] = useState("");
  const [options, setOptions] = useState(["", ""]);
  const [multiple, setMultiple] = useState(false);
  const [anonymous, setAnonymous] = useState(false);
  const [duration, setDuration] = useState(0);
  const [failure, setFailure] = useState("");
  const sending = useRef(false); // a second tap can come before the next render
  const filled = options.map((option) => option.trim()).filter((option) => !isBlank(option));
  const canSend = !isBlank(question) && filled.length >= 2;
  const mayHideNames = c.kind === "group" && !c.encrypted; // a channel always hides them, and two people cannot

  function setOption(index: number, text: string): void {
    setFailure("");
    setOptions((before) => {
      const changed = before.map((option, i) => (i === index ? text : option));
      return changed.at(-1) && changed.length < pollLimits.options ? [...changed, ""] : changed;
    });
  }

  async function send(): Promise<void> {
    if (!canSend || sending.current) return;
    if (new Set(filled).size < filled.length) return setFailure(t("Each option must be different."));
    sending.current = true;
    try {
      await live.client.sendPoll(c.id, question.trim(), filled, {
        ...live.placement(c.id, thread),
        maxChoices: multiple ? filled.length : 1,
        anonymous: anonymous && mayHideNames,
        ...(duration > 0 && { closes: new Date(serverNow() + duration * 1000) }),
      });
      live.answer(inputKey(c.id, thread), undefined);
      sent();
    } catch (e) {
      sending.current = false;
      setFailure(explain(e as Failure));
    }
  }

  const switches = [{ label: t("Allow multiple answers"), on: multiple, toggle: () => setMultiple(!multiple) }];
  if (mayHideNames) switches.push({ label: t("Hide voters’ names"), on: anonymous, toggle: () => setAnonymous(!anonymous) });
  return {
    question,
    setQuestion,
    options,
    setOption,
    switches,
    duration,
    setDuration,
    durations: durations.map((seconds) => ({ seconds, label: seconds ? spanText(seconds) : t("No time limit") })),
    failure,
    canSend,
    send,
  };
}
