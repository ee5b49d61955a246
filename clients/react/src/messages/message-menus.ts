// The chunk that lazy-menus.tsx fetches. Importing these files from anywhere else adds them to the first load.
import "../styles/message-menus.css";

export { MessageDialog } from "./MessageDialog.tsx";
export { MessageMenu } from "./MessageMenu.tsx";
export { MessageTools } from "./MessageTools.tsx";
export { ResendNotice } from "../encryption/ResendNotice.tsx";
export { SelectionBar } from "./SelectionBar.tsx";
