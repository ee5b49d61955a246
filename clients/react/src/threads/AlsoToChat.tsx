import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";

/** AlsoToChat chooses whether the replies from a thread's input are shown in the timeline too. */
export function AlsoToChat({ input }: { input: string }) {
  const live = useLive(input);
  return (
    <label className="also-to-chat">
      <input type="checkbox" checked={live.alsoToChat(input)} onChange={(e) => live.setAlsoToChat(input, e.currentTarget.checked)} />
      {t("Also send to the chat")}
    </label>
  );
}
