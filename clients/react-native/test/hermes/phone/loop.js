// The VM's event loop, and its calls to Node. See ../vm.mjs.
import { decode, encode } from "../wire.mjs";

const listeners = new Map();
const timers = new Map();
const jobs = [];
let lastId = 0;

export const newId = () => ++lastId;
export const listen = (target, listener) => listeners.set(target, listener);
export const unlisten = (target) => listeners.delete(target);

function resultOf({ result, error }) {
  if (error !== undefined) throw new Error(error);
  return result;
}

export function callSync(op, ...args) {
  globalThis.inbox = undefined; // if Node has ended, decoding fails and so ends the VM
  print(encode({ op, args }));
  debugger; // eslint-disable-line no-debugger
  return resultOf(decode(globalThis.inbox));
}

export const call = (op, ...args) =>
  new Promise((resolve) => {
    const id = newId();
    listen(id, (message) => {
      unlisten(id);
      resolve(message);
    });
    print(encode({ op, args, id }));
  }).then(resultOf);

/** Calls without waiting for a result. */
export const send = (op, ...args) => print(encode({ op, args, id: 0 }));

export function addTimer(callback, delay, { repeat = false, always = false } = {}) {
  const id = newId();
  timers.set(id, { callback, delay: delay || 0, due: Date.now() + (delay || 0), repeat, always });
  return id;
}

export const removeTimer = (id) => void timers.delete(id);
export const addJob = (job) => void jobs.push(job);

function task(callback) {
  jobs.push(callback);
  for (let i = 0; i < jobs.length; i++) {
    try {
      jobs[i]();
    } catch (e) {
      send("log", `uncaught: ${e?.stack ?? e}`);
    }
  }
  jobs.length = 0;
}

/** Runs until the process ends. While `frozen()` is true, only the timers with `always` fire. */
export function run(frozen) {
  const active = () => [...timers].filter(([, timer]) => timer.always || !frozen()).sort(([, a], [, b]) => a.due - b.due);
  task(() => undefined);
  for (;;) {
    const now = Date.now();
    for (const [id, timer] of active()) {
      if (timer.due > now || !timers.has(id)) continue;
      if (timer.repeat) timer.due = now + timer.delay;
      else timers.delete(id);
      task(timer.callback);
    }
    const wait = Math.max(0, Math.min(60_000, (active()[0]?.[1].due ?? Infinity) - Date.now()));
    for (const [target, value] of callSync("wait", wait)) task(() => listeners.get(target)?.(value));
  }
}
