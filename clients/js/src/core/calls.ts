import { annotationCalls } from "./annotation-calls.js";
import { Asker } from "./ask.js";
import type { Core } from "./core.js";
import { deviceCalls } from "./device-calls.js";
import { draftCalls } from "./draft-calls.js";
import { governCalls } from "./govern.js";
import { historyCalls } from "./history-calls.js";
import { listCalls } from "./list-calls.js";
import { createLookup } from "./lookup.js";
import { markCalls } from "./mark-calls.js";
import { mediaCalls } from "./media-calls.js";
import { messageCalls } from "./message-calls.js";
import { peopleCalls } from "./people-calls.js";
import { replyCalls } from "./reply-calls.js";
import { threadCalls } from "./thread-calls.js";

/**
 * Returns what a tab may ask of the device. Arguments and results can be posted between tabs, which may run different
 * releases, so a call keeps its name. The parts share one `Asker`, and with it the limit on pending calls.
 */
export function createCalls(core: Core) {
  const asker = new Asker(core);
  const lookup = createLookup(core, asker);
  return {
    ...draftCalls(core),
    ...historyCalls(core, asker, lookup),
    ...messageCalls(core, asker, lookup),
    ...annotationCalls(asker, lookup),
    ...threadCalls(core, asker),
    ...replyCalls(core, asker),
    ...mediaCalls(core, asker),
    ...listCalls(core, asker),
    ...markCalls(core, lookup),
    ...governCalls(core, asker),
    ...peopleCalls(core, asker),
    ...deviceCalls(core, asker),
  };
}

export type Calls = ReturnType<typeof createCalls>;

/** The calls by name, as a tab makes them. */
export type CallName = keyof Calls;

/** Those that may have been carried out when their answer is lost, and then must not
 * be made again. */
export const once: ReadonlySet<CallName> = new Set(["changeMembers", "leave", "invite", "report", "control", "silence", "changeBans"]);

/** A device, wherever it is: in this tab or in another. */
export interface Link {
  readonly leader: boolean;
  readonly durable: boolean;
  call<N extends CallName>(name: N, ...args: Parameters<Calls[N]>): Promise<Awaited<ReturnType<Calls[N]>>>;
  watch(ids: readonly string[]): void;
  close(): Promise<void>;
  erase(): Promise<void>;
}
