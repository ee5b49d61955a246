import { useContext, type CSSProperties, type ReactNode } from "react";
import { t, useLanguage } from "../base/i18n.ts";
import { useProvided } from "../state/live.ts";
import { ThemeContext, useConnection } from "./ParleyProvider.tsx";
import { isSignedOut } from "../ui/offline.ts";

/** The props that every component passes to its outermost element. */
export interface StyleProps {
  className?: string | undefined;
  style?: CSSProperties | undefined;
}

/** Root is the element to which the style sheet is confined. */
export function Root({ kind, className, style, children }: StyleProps & { kind: string; children: ReactNode }) {
  const theme = useContext(ThemeContext);
  const { lang, dir } = useLanguage();
  return (
    <div
      className={className ? `parley ${className}` : "parley"}
      style={style}
      data-parley={kind}
      data-theme={theme}
      lang={lang}
      dir={dir}
      suppressHydrationWarning
    >
      {children}
    </div>
  );
}

/** WhenOpen renders its children while there is a working client, and otherwise says why not. */
export function WhenOpen({ children }: { children: ReactNode }) {
  const live = useProvided();
  const { status, error } = useConnection();
  if (status === "stopped") {
    const signedOut = isSignedOut(error);
    return <Notice>{signedOut ? t("You are logged out of the chat.") : t("The chat has stopped. Reload the page to try again.")}</Notice>;
  }
  if (live) return <>{children}</>;
  return status === "offline" ? <Notice>{t("Couldn’t log in to the chat. Trying again…")}</Notice> : <Waiting />;
}

export const Notice = ({ children }: { children: ReactNode }) => (
  <div className="empty" role="status">
    {children}
  </div>
);

/** Waiting has no text, so the server's HTML is the same in every language. */
export const Waiting = () => (
  <div className="empty" aria-busy="true">
    <span className="spinner" />
  </div>
);
