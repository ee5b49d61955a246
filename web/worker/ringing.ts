// Turns a call's notification into an ordinary one when a push says so, or else when its ring time is over.
import { Tray, type NoticeData } from "../src/tray.ts";

declare const self: ServiceWorkerGlobalScope;

const tray = new Tray(self.registration);

/** In milliseconds. */
const ringMax = 60_000;
const checkEvery = 1_000;

interface Ringing {
  readonly type: "ringing";
  readonly about: NoticeData;
  readonly until: number;
}

/** The wait is in an event of its own, so that it does not delay the next push. */
export function limitRinging(about: NoticeData, ms = ringMax): void {
  self.registration.active?.postMessage({ type: "ringing", about, until: Date.now() + Math.min(ms, ringMax) } satisfies Ringing);
}

/** Says silently what has become of a call. It always shows something, because browsers punish a push that does not. */
export async function endRinging(about: NoticeData, title: string, body: string, missed: boolean): Promise<void> {
  const newest = await tray.clear(about); // its mark also stops a ringing push that arrives late
  const attended = !missed && (await self.clients.matchAll({ type: "window" })).some((tab) => tab.focused);
  if (!newest || attended) return tray.flash();
  await tray.locked(() => tray.display(title, { body, tag: about.conversation, data: { ...about, rung: true }, silent: true }));
}

/** Replaces the notification if that is due, and reports whether it still rings. */
async function check({ about, until }: Ringing): Promise<boolean> {
  const [shown] = await self.registration.getNotifications({ tag: about.conversation });
  const data = shown?.data as NoticeData | undefined;
  if (!shown || !data?.call || data.seq !== about.seq) return false;
  if (Date.now() < until) return true;
  await tray.display(shown.title, { body: shown.body, tag: shown.tag, data, silent: true });
  return false;
}

/** It ends as soon as the notification is gone, because a busy worker cannot be updated. */
export async function onRinging(ringing: Ringing): Promise<void> {
  do {
    await new Promise((resolve) => setTimeout(resolve, checkEvery));
  } while (await tray.locked(() => check(ringing)));
}
