import type { Conversation, Item, Message } from "@parleychat/client";
import type { Action } from "../state/actions.ts";
import type { Live } from "../state/live.ts";
import { DeleteDialog } from "./DeleteDialog.tsx";
import { EditsDialog, ForwardDialog, ReactedDialog, ReportDialog, RestrictDialog, VotesDialog } from "../ui/on-demand.tsx";
import { Viewer } from "../attachments/lazy-viewer.tsx";
import { t } from "../base/i18n.ts";
import { Confirm } from "../ui/Dialog.tsx";
import { attempt } from "../ui/Toasts.tsx";

interface Props {
  what: Action;
  message: Message;
  which: string | undefined; // of its files
  items: readonly Item[]; // that are here
  conversation: Conversation;
  live: Live;
  close: () => void;
}

/** MessageDialog asks, or shows, what an action needs. */
export function MessageDialog({ what, message, which, items, conversation, live, close }: Props) {
  switch (what) {
    case "delete": return <DeleteDialog messages={[message]} {...{ conversation, live, close }} />;
    case "edits": return <EditsDialog {...{ message, live, close }} />;
    case "who": return <ReactedDialog {...{ message, live, close }} />;
    case "report": return <ReportDialog conversation={conversation} message={message} live={live} close={close} />;
    case "ban": case "silence": case "block": return <RestrictDialog {...{ what, message, close }} />;
    case "forward": return <ForwardDialog messages={[message]} {...{ live, close }} />;
    case "view": return <Viewer media={which} {...{ message, items, live, close }} />;
    case "votes": return <VotesDialog message={items.find((i): i is Message => i.type === "message" && i.seq === message.seq) ?? message} close={close} />;
    case "close poll": return (
      <Confirm
        title={t("Close this poll?")} text={t("Nobody will be able to vote. This can’t be undone.")} action={t("Close poll")}
        close={close} act={() => void attempt(live.client.closePoll(conversation.id, message.seq))}
      />
    );
    default: return null;
  }
}
