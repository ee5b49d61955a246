// "@parleychat/react/calls": the only entry point that needs livekit-client. docs/features/calls.md is its manual.
export { Calls } from "./public/Calls.tsx";
