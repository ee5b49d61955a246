import type { TestContext } from "node:test";

/** Replaces the timers and `performance.now` for a test. Time passes only in `run` and `suspend`. */
export function fakeClock(t: TestContext) {
  const timers = new Set<{ due: number; call: () => void; every: number | undefined }>();
  let time = 1_000;
  const start = (call: () => void, ms: number, every?: number) => {
    const timer = { due: time + Math.max(ms, 1), call, every };
    timers.add(timer);
    return timer;
  };
  const clear = (timer: ReturnType<typeof start>) => timers.delete(timer);
  const real = { setTimeout, setInterval, clearTimeout, clearInterval, performance };
  Object.assign(globalThis, {
    setTimeout: (call: () => void, ms = 0) => start(call, ms),
    setInterval: (call: () => void, ms: number) => start(call, ms, ms),
    clearTimeout: clear,
    clearInterval: clear,
    performance: { now: () => time },
  });
  t.after(() => Object.assign(globalThis, real));

  /** Runs the timers for `ms`, or until `done`. */
  async function run(ms: number, done = () => false): Promise<void> {
    const end = time + ms;
    for (;;) {
      await new Promise(setImmediate);
      if (done()) return;
      const [next] = [...timers].sort((a, b) => a.due - b.due);
      if (!next || next.due > end) break;
      time = Math.max(time, next.due);
      if (next.every) next.due = time + next.every;
      else timers.delete(next);
      next.call();
    }
    time = end;
  }

  return {
    run,
    /** Lets time pass as in a suspended process. */
    suspend: (ms: number) => void (time += ms),
    /** Runs the timers until a promise settles, and fails after `ms`. */
    async within<T>(ms: number, promise: Promise<T>): Promise<T> {
      let settled = false;
      void Promise.allSettled([promise]).then(() => (settled = true));
      await run(ms, () => settled);
      if (!settled) throw new Error(`still waiting after ${ms} ms`);
      return promise;
    },
  };
}
