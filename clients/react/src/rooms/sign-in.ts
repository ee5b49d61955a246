import { createContext, type ReactNode } from "react";

/** The app's element for a user whose token is for reading only. */
export const SignInContext = createContext<ReactNode>(null);
