// The chunk that on-demand.tsx fetches. Importing these files from anywhere else adds them to the first load.
import "../styles/gallery.css";
import "../styles/keys.css";
import "../styles/picker.css";
import "../styles/search.css";

export { AddMembersDialog } from "../groups/AddMembersDialog.tsx";
export { BackupDialog } from "../devices/BackupDialog.tsx";
export { DescribeDialog } from "../groups/DescribeDialog.tsx";
export { DevicesDialog } from "../devices/DevicesDialog.tsx";
export { EditsDialog } from "../messages/EditsDialog.tsx";
export { EmojiPicker } from "../reactions/EmojiPicker.tsx";
export { ForwardDialog } from "../messages/ForwardDialog.tsx";
export { GalleryDialog } from "../attachments/GalleryDialog.tsx";
export { InvitationsDialog } from "../groups/InvitationsDialog.tsx";
export { JoinDialog } from "../groups/JoinDialog.tsx";
export { NewGroupDialog } from "../groups/NewGroupDialog.tsx";
export { PolicyDialog } from "../people/PolicyDialog.tsx";
export { ProfileDialog } from "../people/ProfileDialog.tsx";
export { ReactedDialog } from "../reactions/ReactedDialog.tsx";
export { RenewBackupDialog } from "../devices/RenewBackupDialog.tsx";
export { ReportDialog } from "../messages/ReportDialog.tsx";
export { SearchResults } from "../list/SearchResults.tsx";
export { SetUpDialog } from "../devices/SetUpDialog.tsx";
export { UnfinishedDialog } from "../devices/UnfinishedDialog.tsx";
export { VerifyDialog } from "../encryption/VerifyDialog.tsx";
export { VoiceDialog } from "../attachments/VoiceDialog.tsx";
