import { createContext, type ReactNode } from "react";

/** The pieces of a message's row, which a Message or PendingMessage slot can arrange in its own way. */
export interface RowParts {
  content: ReactNode;
  time: ReactNode;
  footer: ReactNode;
}

export const RowPartsContext = createContext<RowParts | null>(null);
