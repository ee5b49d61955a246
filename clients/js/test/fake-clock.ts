// Simulated time. It passes only while nothing else can happen, so a test does not depend on the speed of the machine.
import type { TestContext } from "node:test";
import { install, type Clock } from "@sinonjs/fake-timers";

/** A test that has not ended after so much simulated time is stuck. */
const testMax = 10 * 60_000;

const realNow = performance.now.bind(performance);
let current: Clock | undefined;
let pendingWork = 0;

/** The time by which the timers run, simulated or real. Unlike `performance.now`, no test replaces it. */
export const timerNow = (): number => current?.now ?? realNow();

/** Keeps simulated time from passing until real asynchronous work has ended. */
export function holdClock<T>(work: Promise<T>): Promise<T> {
  pendingWork++;
  return work.finally(() => pendingWork--);
}

/** Resolves once only a timer can make anything happen. */
async function idle(): Promise<void> {
  do {
    await new Promise(setImmediate);
  } while (pendingWork > 0);
}

/** Replaces the timers, `Date` and `performance` until the test ends. */
function replaceClock(t: TestContext): Clock {
  const clock = install({
    now: Date.now(),
    toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "Date", "performance"],
    shouldClearNativeTimers: true,
  });
  clock.tick(1_000); // a real `performance.now` is never 0

  // As in Node.js, a timer takes at least 1 ms. Otherwise a loop that waits for a fraction of that would never end.
  const start = setTimeout;
  Object.assign(globalThis, { setTimeout: (call: () => void, ms = 0, ...args: []) => start(call, Math.max(ms, 1), ...args) });

  // The SDK hashes a file before an upload, which Node.js does in another thread.
  const digest = crypto.subtle.digest.bind(crypto.subtle);
  t.mock.method(crypto.subtle, "digest", (...args: Parameters<typeof digest>) => holdClock(digest(...args)));

  current = clock;
  t.after(() => {
    current = undefined;
    clock.uninstall();
  });
  return clock;
}

/**
 * Gives a test a clock that jumps to the next timer whenever the test and the SDK both wait.
 * The clock does not wait for files, real sockets or other processes, so such a test must use none.
 */
export function runningClock(t: TestContext): void {
  const clock = replaceClock(t);
  setTimeout(() => {
    throw new Error(`the test has not ended after ${testMax} ms of simulated time`);
  }, testMax);

  function turn(): void {
    if (current !== clock) return;
    setImmediate(turn); // first, so that the clock outlasts a timer that throws
    if (pendingWork === 0) clock.next();
  }
  setImmediate(turn);
}

/** Gives a test a clock on which time passes only in `run`, `suspend` and `within`. */
export function fakeClock(t: TestContext) {
  const clock = replaceClock(t);

  /** Runs the timers for `ms`, or until `done`. */
  async function run(ms: number, done = () => false): Promise<void> {
    let over = false;
    const end = clock.setTimeout(() => (over = true), ms);
    await idle();
    while (!over && !done()) {
      clock.next();
      if (over) clock.tick(0); // the other timers of the last millisecond
      await idle();
    }
    clock.clearTimeout(end);
  }

  return {
    run,
    /** Lets time pass as in a suspended process. */
    suspend: (ms: number) => void clock.jump(ms),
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
