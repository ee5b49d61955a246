// The annotations of a voice or video call. The rest is in calling/, which only apps with calls load.
import type { CallStatus, CallSummary } from "./call-api.js";
import type { Annotations } from "./store.js";
import { fromHex } from "./wire/bytes.js";
import { ANNOTATION_CALL, ANNOTATION_CALL_ANSWER } from "./wire/schema.js";

const phases: readonly CallStatus[] = ["ringing", "active", "missed", "declined"];
const valueSize = 34;

/** The property under which a client keeps its link for `callsOf`, which is in another bundle. */
export const linkKey = /* @__PURE__ */ Symbol.for("parley.link");

/** Reads the shared annotation: phase (1), flags (1), started (8), answered (8), ended (8), follows (8). */
export function callValue(bytes: Uint8Array): Pick<CallSummary, "status" | "video" | "duration" | "follows"> {
  if (bytes.length < valueSize) return { status: "ended", video: false };
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  const [answered, ended, follows] = [10, 18, 26].map((at) => Number(view.getBigUint64(at, true)));
  return {
    status: bytes[1]! & 2 ? "moved" : (phases[bytes[0]! - 1] ?? "ended"),
    video: !!(bytes[1]! & 1),
    ...(answered && ended && { duration: Math.max(ended - answered, 0) / 1e6 }),
    ...(follows && { follows }),
  };
}

/** Returns the `call` of a message with a call's card. A card that was never started has none. */
export function callView(annotations: Annotations = {}): { call: CallSummary } | undefined {
  const { [ANNOTATION_CALL]: call, [ANNOTATION_CALL_ANSWER]: answers } = annotations;
  if (!call) return undefined;
  const users = answers?.tallies[0]?.users ?? [];
  return { call: { ...callValue(fromHex(call.value)), users, joined: answers?.mine === "0100", declined: answers?.mine === "0200" } };
}
