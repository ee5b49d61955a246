// All timers of the script, on the one timer of the native side.
import { ask, log } from "./abi.js";

interface Timer {
  due: number;
  readonly run: () => void;
  /** The period of an interval. */
  readonly every: number | undefined;
}

const timers = new Map<number, Timer>();
let lastId = 0;
/** No timer is due before this. It can be that of a timer that was cleared. */
let earliest = Infinity;
/** When the native side will pump. */
let waking = Infinity;

export const now = (): number => ask<number>({ op: "now" });

function start(run: () => void, ms: number, repeat: boolean): number {
  const [delay, time] = [ms > 0 ? ms : 0, now()];
  const due = time + delay;
  timers.set(++lastId, { due, run, every: repeat ? Math.max(delay, 1) : undefined });
  earliest = Math.min(earliest, due);
  if (due < waking) wakeAt(due, time);
  return lastId;
}

function wakeAt(due: number, time: number): void {
  waking = due;
  ask({ op: "wake", ms: Math.min(Math.max(Math.ceil(due - time), 0), 2 ** 31 - 1) });
}

const clear = (id: number | undefined): void => void timers.delete(id!);

export const timerGlobals = {
  setTimeout: (run: () => void, ms = 0): number => start(run, ms, false),
  setInterval: (run: () => void, ms = 0): number => start(run, ms, true),
  clearTimeout: clear,
  clearInterval: clear,
};

/** Runs the timers that are due, in order, and returns whether there were any. */
export function runTimers(time: number): boolean {
  if (time < earliest) return false;
  const due = [...timers].filter(([, timer]) => timer.due <= time).sort((a, b) => a[1].due - b[1].due || a[0] - b[0]);
  for (const [id, timer] of due) {
    if (!timers.has(id)) continue;
    if (timer.every === undefined) timers.delete(id);
    else timer.due = time + timer.every;
    try {
      timer.run();
    } catch (e) {
      log(e);
    }
  }
  earliest = Infinity;
  for (const timer of timers.values()) earliest = Math.min(earliest, timer.due);
  return due.length > 0;
}

/** Asks for the next pump. Every pump calls it, because the native timer can fire a little early. */
export function scheduleWake(atOnce: boolean): void {
  waking = Infinity;
  if (atOnce) wakeAt(0, 0);
  else if (earliest < Infinity) wakeAt(earliest, now());
}

/** Asks for a pump after one that failed, late enough not to spin. It never throws. */
export function wakeSoon(): void {
  try {
    wakeAt(100, 0);
  } catch (e) {
    log(e);
  }
  waking = Infinity;
}
