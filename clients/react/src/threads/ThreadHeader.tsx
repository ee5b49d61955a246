import type { Conversation, Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { Icon } from "../ui/Icon.tsx";
import { WithLock } from "../ui/Lock.tsx";
import { Part } from "../ui/parts.tsx";
import { useFollow } from "./use-follow.ts";

/** The style sheet shows the arrow where the panel covers the conversation, and the cross where it is beside it. */
export function ThreadHeader({ conversation, root, close }: { conversation: Conversation; root: Message | undefined; close: () => void }) {
  const live = useLive("people");
  const follow = useFollow(conversation, root);
  return (
    <Part part="ThreadHeader" conversation={conversation} root={root} close={close}>
      <div className="bar thread-bar">
        <button className="icon-button thread-close" aria-label={t("Close thread")} onClick={close}>
          <Icon name="back" />
          <Icon name="close" />
        </button>
        <div className="grow">
          <h2>{t("Thread")}</h2>
          <div className="thread-place">
            <WithLock conversation={conversation}>
              <bdi className="one-line">{live.face(conversation).name}</bdi>
            </WithLock>
          </div>
        </div>
        {follow && (
          <button className="button plain small" onClick={follow.toggle}>
            <Icon name={follow.following ? "muted" : "bell"} />
            {follow.label}
          </button>
        )}
      </div>
    </Part>
  );
}
