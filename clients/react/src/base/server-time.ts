import type { Client, Draft } from "@parleychat/client";

let source: Pick<Client, "serverTime"> | undefined;

/** Takes the time from a client. The clients of a page share it, because their servers' clocks agree. */
export function followServerTime(client: Pick<Client, "serverTime">): void {
  source = client;
}

/** Returns the server's time in milliseconds. Use it with every time that comes from the server, or goes to it. */
export const serverNow = (): number => source?.serverTime().getTime() ?? Date.now();

/** Returns when a draft was written, by the server's clock. `createdAt` is by the device's. */
export const writtenAt = (d: Pick<Draft, "createdAt">): number => d.createdAt.getTime() + serverNow() - Date.now();
