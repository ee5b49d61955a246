// The chunk that load.ts fetches. Importing these files from anywhere else adds them to the first load.
export { LoginButton } from "./LoginButton.tsx";
export { OidcScreen } from "./OidcScreen.tsx";
export { adoptUserInfo, currentToken, endSession, startLogin } from "./session.ts";
