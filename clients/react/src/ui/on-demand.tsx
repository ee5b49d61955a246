// The dialogs that few visits need, which are fetched when the first one opens.
import { useEffect, useState, type ComponentProps, type FunctionComponent, ReactNode } from "react";
import { t } from "../base/i18n.ts";
import type * as Dialogs from "../shell/lazy-dialogs.ts";
import { toast } from "./Toasts.tsx";

let loaded: typeof Dialogs | undefined;

/** This is an interface so that the declarations need not name each dialog's props. */
interface LazyDialog<Name extends keyof typeof Dialogs> {
  (props: ComponentProps<(typeof Dialogs)[Name]> & { close: () => void }): ReactNode;
}

function onDemand<Name extends keyof typeof Dialogs>(name: Name): LazyDialog<Name> {
  return function OnDemand(props) {
    const [dialogs, setDialogs] = useState(loaded);
    useEffect(() => {
      import("../shell/lazy-dialogs.ts").then(
        (module) => {
          loaded = module;
          setDialogs(module);
        },
        () => {
          toast(t("This screen couldn’t be loaded. Check your connection and reload the page."));
          props.close();
        },
      );
    }, []);
    const Loaded = dialogs?.[name] as FunctionComponent<{ close: () => void }> | undefined;
    return Loaded ? <Loaded {...(props as { close: () => void })} /> : null;
  };
}

export const BackupDialog = onDemand("BackupDialog");
export const DescribeDialog = onDemand("DescribeDialog");
export const DevicesDialog = onDemand("DevicesDialog");
export const EditsDialog = onDemand("EditsDialog");
export const EmojiPicker = onDemand("EmojiPicker");
export const ForwardDialog = onDemand("ForwardDialog");
export const GalleryDialog = onDemand("GalleryDialog");
export const InvitationsDialog = onDemand("InvitationsDialog");
export const PolicyDialog = onDemand("PolicyDialog");
export const ProfileDialog = onDemand("ProfileDialog");
export const ReactedDialog = onDemand("ReactedDialog");
export const RenewBackupDialog = onDemand("RenewBackupDialog");
export const ReportDialog = onDemand("ReportDialog");
export const SearchResults = onDemand("SearchResults");
export const SetUpDialog = onDemand("SetUpDialog");
export const UnfinishedDialog = onDemand("UnfinishedDialog");
export const VerifyDialog = onDemand("VerifyDialog");
export const VoiceDialog = onDemand("VoiceDialog");
