import { createContext } from "preact";

/** Whether the conversation whose messages are shown is on hold, so that none can be deleted. */
export const OnHold = createContext(false);
