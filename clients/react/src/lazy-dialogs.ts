// The chunk that on-demand.tsx fetches. Importing these files from anywhere else adds them to the first load.
import "./styles/gallery.css";
import "./styles/keys.css";
import "./styles/picker.css";
import "./styles/search.css";

export { BackupDialog } from "./BackupDialog.tsx";
export { DescribeDialog } from "./DescribeDialog.tsx";
export { DevicesDialog } from "./DevicesDialog.tsx";
export { EditsDialog } from "./EditsDialog.tsx";
export { EmojiPicker } from "./EmojiPicker.tsx";
export { ForwardDialog } from "./ForwardDialog.tsx";
export { GalleryDialog } from "./GalleryDialog.tsx";
export { InvitationsDialog } from "./InvitationsDialog.tsx";
export { MessageSearch } from "./MessageSearch.tsx";
export { PolicyDialog } from "./PolicyDialog.tsx";
export { ProfileDialog } from "./ProfileDialog.tsx";
export { ReactedDialog } from "./ReactedDialog.tsx";
export { ReportDialog } from "./ReportDialog.tsx";
export { SetUpDialog } from "./SetUpDialog.tsx";
export { UnfinishedDialog } from "./UnfinishedDialog.tsx";
export { VerifyDialog } from "./VerifyDialog.tsx";
export { VoiceDialog } from "./VoiceDialog.tsx";
