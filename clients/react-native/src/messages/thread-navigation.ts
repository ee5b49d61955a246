import type { ThreadTarget } from "@parleychat/react/internal";
import { createContext } from "react";

/** Opens a thread, or with null closes it. `ConversationView` provides it. Without it, a list shows every reply in the timeline. */
export const ShowThreadContext = createContext<((thread: ThreadTarget | null) => void) | undefined>(undefined);
