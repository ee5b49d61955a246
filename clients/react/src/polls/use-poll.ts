import { useEffect, useState } from "react";
import type { Draft, Message, Poll } from "@parleychat/client";
import { untilTime } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { may } from "../base/may.ts";
import { useLive } from "../state/live.ts";
import { attempt } from "../ui/Toasts.tsx";
import { isClosed } from "./closed.ts";
import { serverNow } from "../base/server-time.ts";

const timeoutMax = 2 ** 31 - 1;

export const votesText = (count: number): string => t("{count} vote|{count} votes", { count });

function rulesText({ maxChoices, options }: Poll): string {
  if (maxChoices === 1) return t("Choose one");
  return maxChoices >= options.length ? t("Choose one or more") : t("Choose up to {count}", { count: maxChoices });
}

/** Returns what a poll shows. An option has `toggle` while the user can change it. The totals are always the SDK's. */
export function usePoll(message: Message | Draft, poll: Poll) {
  const id = message.conversation;
  const live = useLive(id);
  const c = live.client.conversation(id);
  // The choices of the newest vote in flight. A second tap builds on them.
  const [pending, setPending] = useState<readonly number[] | null>(null);
  const chosen = pending ?? poll.options.flatMap((option, index) => (option.mine ? [index] : []));
  const closed = isClosed(poll, message.seq, c);
  const closes = closed ? undefined : poll.closes?.getTime();
  useEffect(() => {
    if (!closes) return;
    const timer = setTimeout(() => live.changed(id), Math.min(closes - serverNow(), timeoutMax));
    return () => clearTimeout(timer);
  }, [live, id, closes]);

  const single = poll.maxChoices === 1;
  async function toggle(index: number): Promise<void> {
    const others = single ? [] : chosen.filter((other) => other !== index);
    const next = chosen.includes(index) ? others : [...others, index];
    setPending(next);
    await attempt(live.client.vote(id, message.seq!, next), { too_late: t("This poll is closed.") });
    setPending((now) => (now === next ? null : now));
  }

  const mayVote = !closed && !!c && "from" in message && may.react(c, message);
  const mayAdd = single || chosen.length < poll.maxChoices;
  const notes = [
    closed ? t("Final results") : rulesText(poll),
    poll.anonymous && t("Names are hidden"),
    closes && t("Open until {time}", { time: untilTime(closes) }),
  ];
  return {
    closed,
    single,
    status: notes.filter(Boolean).join(" · "),
    total: t("{count} person voted|{count} people voted", { count: poll.voters }),
    warning: poll.incomplete ? t("Some votes aren’t available on this device.") : "",
    options: poll.options.map(({ text, count }, index) => ({
      text,
      count,
      label: `${text}, ${votesText(count)}`,
      percent: Math.min(100, (100 * count) / Math.max(1, poll.voters)),
      chosen: chosen.includes(index),
      toggle: mayVote && (mayAdd || chosen.includes(index)) ? () => void toggle(index) : undefined,
    })),
  };
}
