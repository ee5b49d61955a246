// The messenger's own dialogs. They are fetched after signing in, and work offline.
export { LogoutDialog } from "./LogoutDialog.tsx";
export { NotificationsDialog } from "./NotificationsDialog.tsx";
export { StoppedScreen } from "./StoppedScreen.tsx";
