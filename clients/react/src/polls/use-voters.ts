import { useState } from "react";
import type { Message, PollOption, VoterPage } from "@parleychat/client";
import { useLive } from "../state/live.ts";
import { attempt } from "../ui/Toasts.tsx";

/** Returns who chose an option: the first few, which the message has, and then a page for each call of `more`. */
export function useVoters(message: Message, option: PollOption, index: number) {
  const live = useLive("people");
  const [fetched, setFetched] = useState<VoterPage | null>(null);
  const users = fetched?.users ?? option.users;
  async function load(): Promise<void> {
    const page = await live.client.voters(message.conversation, message.seq, index, fetched?.next);
    setFetched({ ...page, users: [...new Set([...users, ...page.users])] });
  }
  const hasMore = fetched ? !!fetched.next : users.length < option.count;
  return { people: users.map((user) => live.person(user)), more: hasMore ? () => void attempt(load()) : undefined };
}
