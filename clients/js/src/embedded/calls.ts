// Runs the native side's calls, and delivers their results, progress and streams.
import { ParleyError } from "../errors.js";
import { ask, log } from "./abi.js";
import type { Call } from "./native-api.js";
import { callErrorOf, decode, encode } from "./values.js";

/** Twice what the outbox holds, so that a burst of sends meets that limit first. */
const callsMax = 20_000;

export type Method = (this: Call<unknown>, ...args: unknown[]) => unknown;

interface Running {
  readonly abort: AbortController;
  /** Continues a stream that waits for its consumer. */
  more?: () => void;
}

const isStream = (value: unknown): value is AsyncIterable<unknown> =>
  typeof value === "object" && value !== null && Symbol.asyncIterator in value;

/** Returns the handlers of the inputs about calls. `beforeOutput` runs before anything is delivered. */
export function callInputs(find: (method: string) => Method, beforeOutput: () => void) {
  const running = new Map<number, Running>();

  function deliver(op: "result" | "item" | "progress", id: number, value: unknown): void {
    if (!running.has(id)) return;
    beforeOutput();
    ask({ op, id, value: encode(value) });
  }

  async function run(id: number, call: Running, method: string, args: readonly unknown[]): Promise<void> {
    try {
      if (running.size > callsMax) throw new ParleyError("overloaded", `more than ${callsMax} calls are in progress`);
      const context = { signal: call.abort.signal, progress: (value: unknown) => deliver("progress", id, value) };
      const result = await find(method).apply(context, args.map(decode));
      if (!isStream(result)) return deliver("result", id, result);
      for await (const item of result) {
        if (!running.has(id)) break;
        deliver("item", id, item);
        await new Promise<void>((resolve) => (call.more = resolve));
      }
      deliver("result", id, undefined);
    } catch (e) {
      if (!running.has(id)) return;
      beforeOutput();
      ask({ op: "error", id, error: callErrorOf(e) });
    } finally {
      running.delete(id);
    }
  }

  return {
    call({ id, method, args }: { id: number; method: string; args?: unknown[] }): void {
      const call = { abort: new AbortController() };
      running.set(id, call);
      run(id, call, method, args ?? []).catch(log);
    },
    more({ id }: { id: number }): void {
      running.get(id)?.more?.();
    },
    cancel({ id }: { id: number }): void {
      const call = running.get(id);
      running.delete(id);
      call?.abort.abort();
      call?.more?.();
    },
  };
}
