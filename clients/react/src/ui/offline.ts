import { useEffect, useState } from "react";
import type { Connection, Failure } from "@parleychat/client";
import { t } from "../base/i18n.ts";

/** Explains a lost connection by its error code. Unsent messages may be `inMemory`. React Native has no `navigator.onLine`. */
export function offlineText(code: string | undefined, inMemory = false): string {
  if (inMemory && code === "suspended") return t("Your account is suspended.");
  if (inMemory && code !== "websocket_blocked") return t("No connection to the server. Keep this page open until your messages are sent.");
  if (navigator.onLine === false) return t("You are offline. Your messages will be sent when you reconnect.");
  if (code === "suspended") return t("Your account is suspended. Your messages are kept until it is reinstated.");
  if (code === "websocket_blocked") return t("This network blocks the chat’s connection (WebSockets). Try another network.");
  if (code === "overloaded" || code === "stopping" || code === "unavailable")
    return t("The server is busy. Your messages will be sent when you reconnect.");
  return t("No connection to the server. Your messages will be sent when you reconnect.");
}

/** Is true once the connection has been lost for a moment. A short loss needs no banner. */
export function useDisconnected(status: Connection["status"]): boolean {
  return useLasting(status === "offline" || status === "connecting");
}

/** Is true once a condition has held for a moment. */
export function useLasting(holds: boolean): boolean {
  const [lasting, setLasting] = useState(false);
  useEffect(() => {
    if (!holds) return setLasting(false);
    const timer = setTimeout(() => setLasting(true), 800);
    return () => clearTimeout(timer);
  }, [holds]);
  return holds && lasting;
}

/** Reports whether a client has stopped because the user is logged out. */
export const isSignedOut = (error: Failure | undefined): boolean => ["revoked", "erased", "closed"].includes(error?.code ?? "");
