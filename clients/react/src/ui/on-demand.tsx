// The dialogs that few visits need, which are fetched when the first one opens.
import type { ComponentProps, FunctionComponent, ReactNode } from "react";
import { t } from "../base/i18n.ts";
import type * as Dialogs from "../shell/lazy-dialogs.ts";
import { chunk } from "./chunk.ts";
import { toast } from "./Toasts.tsx";

const useDialogs = chunk(() => import("../shell/lazy-dialogs.ts"));

export const notLoadedText = (): string => t("This screen couldn’t be loaded. Check your connection and reload the page.");

/** Closes a screen whose code could not be fetched. */
export function giveUp(close: () => void): void {
  toast(notLoadedText());
  close();
}

/** This is an interface so that the declarations need not name each dialog's props. */
interface LazyDialog<Name extends keyof typeof Dialogs> {
  (props: ComponentProps<(typeof Dialogs)[Name]> & { close: () => void }): ReactNode;
}

function onDemand<Name extends keyof typeof Dialogs>(name: Name): LazyDialog<Name> {
  return function OnDemand(props) {
    const dialogs = useDialogs(true, () => giveUp(props.close));
    const Loaded = dialogs?.[name] as FunctionComponent<{ close: () => void }> | undefined;
    return Loaded ? <Loaded {...(props as { close: () => void })} /> : null;
  };
}

export const AddMembersDialog = onDemand("AddMembersDialog");
export const BackupDialog = onDemand("BackupDialog");
export const ChatSelectionBar = onDemand("ChatSelectionBar");
export const DateDialog = onDemand("DateDialog");
export const DescribeDialog = onDemand("DescribeDialog");
export const DevicesDialog = onDemand("DevicesDialog");
export const EditsDialog = onDemand("EditsDialog");
export const EmojiPicker = onDemand("EmojiPicker");
export const ForwardDialog = onDemand("ForwardDialog");
export const InvitationsDialog = onDemand("InvitationsDialog");
export const JoinDialog = onDemand("JoinDialog");
export const JumpToMessage = onDemand("JumpToMessage");
export const MarkAllDialog = onDemand("MarkAllDialog");
export const MyThreads = onDemand("MyThreads");
export const NewChatDialog = onDemand("NewChatDialog");
export const NewGroupDialog = onDemand("NewGroupDialog");
export const NewPollDialog = onDemand("NewPollDialog");
export const PolicyDialog = onDemand("PolicyDialog");
export const ProfileDialog = onDemand("ProfileDialog");
export const ReactedDialog = onDemand("ReactedDialog");
export const RenewBackupDialog = onDemand("RenewBackupDialog");
export const ReportDialog = onDemand("ReportDialog");
export const RestrictDialog = onDemand("RestrictDialog");
export const SearchResults = onDemand("SearchResults");
export const SenderDialog = onDemand("SenderDialog");
export const SetUpDialog = onDemand("SetUpDialog");
export const UnfinishedDialog = onDemand("UnfinishedDialog");
export const UnreadThreadsDialog = onDemand("UnreadThreadsDialog");
export const VerifyDialog = onDemand("VerifyDialog");
export const VoiceRecorder = onDemand("VoiceRecorder");
export const VotesDialog = onDemand("VotesDialog");
