// The service worker: it opens the messenger offline, and shows push notifications.
import { onClick, onPush, onSubscriptionChange } from "./push.ts";
import { onRinging } from "./ringing.ts";
import { deleteOldShells, respond, storeEncryption, storeShell, storeViewer } from "./shell.ts";

declare const self: ServiceWorkerGlobalScope;

// A new version need not wait for open pages to close: one that lacks the code of encryption asks for a reload.
self.addEventListener("install", (e) => e.waitUntil(storeShell().then(() => self.skipWaiting())));
self.addEventListener("activate", (e) => e.waitUntil(deleteOldShells()));
self.addEventListener("fetch", respond);
self.addEventListener("message", (e) => {
  if (e.data === "encryption") e.waitUntil(storeEncryption());
  if (e.data === "viewer") e.waitUntil(storeViewer());
  if (e.data?.type === "ringing") e.waitUntil(onRinging(e.data));
});
self.addEventListener("push", (e) => e.waitUntil(onPush(e.data)));
self.addEventListener("notificationclick", (e) => e.waitUntil(onClick(e.notification)));
self.addEventListener("pushsubscriptionchange", (e) => e.waitUntil(onSubscriptionChange(e)));
