// Gets tokens from the app, whose function may hang.
import type { Options } from "../api.js";
import { tokenError, type ParleyError } from "../errors.js";
import { ownerOf } from "../owner.js";

/** How long the token function has at first. Each timeout doubles that, so that a slow function succeeds in the end. */
const firstWait = 10_000;
const longestWait = 320_000;

interface Source {
  readonly token: Options["token"];
  readonly subjectClaim?: string | undefined;
}

/** Whoever waits for a token. */
interface Waiter {
  /** Ends the wait. */
  readonly signal: AbortSignal;
  /** Hears of a failure after which the wait continues. */
  failed?(error: ParleyError): void;
  /** Gets the function that asks the app again at once. */
  onAsk?(again: () => void): void;
}

/** Calls a token function. One that declares no parameter, or one with a default, gets no signal. */
export const callToken = (token: Options["token"], signal?: AbortSignal): Promise<string> | string =>
  token.length > 0 ? (token as (signal?: AbortSignal) => Promise<string> | string)(signal) : token();

/** A token must name a user, or a store would belong to nobody. */
async function checkedToken(o: Source, signal: AbortSignal): Promise<string> {
  try {
    const token = await callToken(o.token, signal);
    if (/^[\w.~+/=-]+$/.test(token) && ownerOf(token, o.subjectClaim).user) return token;
  } catch (e) {
    throw tokenError(e);
  }
  throw tokenError(`token has no ${o.subjectClaim ?? "sub"}`);
}

/**
 * Asks the app for a token, and again after each timeout. The first token of any call counts, because a function may ignore its
 * signal, as a login dialog does. For the same reason, it rejects only when no call is left that could succeed.
 */
export function fetchToken(o: Source, waiter?: Waiter): Promise<string> {
  let round = new AbortController();
  let timer: ReturnType<typeof setTimeout> | undefined;
  let [calls, wait, over] = [0, firstWait, false];
  return new Promise<string>((resolve, reject) => {
    function ask(): void {
      const { signal } = round;
      calls++;
      clearTimeout(timer);
      timer = setTimeout(timedOut, wait);
      checkedToken(o, signal).then(resolve, (e: ParleyError) => {
        calls--;
        if (signal.aborted || over) return;
        if (calls === 0) return reject(e);
        wait = firstWait; // the function answers again, so it needs no more time
        waiter?.failed?.(e);
      });
    }
    function timedOut(): void {
      round.abort();
      round = new AbortController();
      wait = Math.min(2 * wait, longestWait);
      waiter?.failed?.(tokenError("the token function timed out"));
      ask();
    }
    waiter?.signal.addEventListener("abort", () => reject(tokenError("cancelled")));
    waiter?.onAsk?.(() => over || ask());
    ask();
  }).finally(() => {
    over = true;
    clearTimeout(timer);
    round.abort();
  });
}
