// The methods of NativeApi for voice and video calls.
import { callsOf } from "../calls.js";
import type { Client } from "../client.js";
import type { AdaptedApi } from "./native-api.js";
import { snapshots } from "./streams.js";

type CallMethods = Pick<AdaptedApi, "callStates" | "startCall" | "joinCall" | "declineCall" | "leaveCall" | "rejoinCall">;

export function callMethods(client: Client): CallMethods {
  return {
    callStates() {
      const calls = callsOf(client);
      return snapshots(
        client,
        this.signal,
        (changed) => [calls.subscribe(changed)],
        () => calls.state,
      );
    },
    startCall: (id, video = false) => callsOf(client).start(id, { video }),
    joinCall: (id) => callsOf(client).join(id),
    declineCall: (id) => callsOf(client).decline(id),
    leaveCall: () => callsOf(client).leave(),
    rejoinCall: () => callsOf(client).rejoin(),
  };
}
