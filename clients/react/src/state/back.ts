import { createContext } from "react";

/** Makes the browser's Back call `close`, until the returned function is called. Only a page that owns the history provides it. */
export const CloseOnBackContext = createContext<((close: () => void) => (() => void) | undefined) | undefined>(undefined);
