// The entry point of dist/parley-core.js, which the Kotlin and Swift SDKs embed. See docs/internals/bridge.md.
import { pumpOf } from "./pump.js"; // first: it installs the globals
import { ParleyError } from "../errors.js";
import type { HostClient } from "../host/host.js";
import { eraseClient, notificationOf, openClient, repairClient } from "../host/index.js";
import { matchRanges } from "../match.js";
import { ask } from "./abi.js";
import { callInputs, type Method } from "./calls.js";
import { methodsOf, rangesOf } from "./methods.js";
import type { NativeApi, StaticApi } from "./native-api.js";
import { hostInputs, nativeHost, runTask } from "./native-host.js";
import type { ClientState } from "./native-types.js";
import { encode, parse } from "./values.js";

let client: HostClient | undefined;
let opening = false;
let reported: ClientState | undefined;

const initial: StaticApi & Pick<NativeApi, "open"> = {
  async open({ deviceName = "", platform = "native", encryption, resendToUnverified, ...options }) {
    if (client || opening) throw new ParleyError("bad_request", "the client is already open");
    opening = true;
    try {
      client = await openClient(nativeHost(), {
        ...options,
        token: () => runTask<string>({ op: "token" }),
        device: { name: deviceName, platform },
        ...(encryption !== undefined && { encryption }),
        ...(resendToUnverified && encryption !== false && { encryption: { resendToUnverified } }),
      });
    } finally {
      opening = false;
    }
    for (const [name, method] of methodsOf(client)) methods.set(name, method);
    client.on("connection", reportState);
  },
  eraseDirectory: (directory, markerDirectory) => eraseClient(nativeHost(), { directory, markerDirectory }),
  repairDirectory: (directory, markerDirectory, installation) => repairClient(nativeHost(), { directory, markerDirectory, installation }),
  notificationOf: (payload, texts) => notificationOf(parse(payload, "the payload"), texts),
  matchRanges: (query, text) => rangesOf(matchRanges(query, text)),
};

const methods = new Map(Object.entries(initial) as [string, Method][]);

function find(name: string): Method {
  const method = methods.get(name);
  if (method) return method;
  throw client ? new ParleyError("unsupported", `there is no method ${name}`) : new ParleyError("closed", "the client is not open");
}

function reportState(): void {
  if (!client) return;
  const { user, device, connection, bodyMax, restored } = client;
  if (reported?.connection === connection && reported.user === user && reported.device === device && reported.bodyMax === bodyMax) return;
  reported = { user, device, connection, bodyMax, restored };
  ask({ op: "state", value: encode(reported) });
}

Object.assign(globalThis, { __parley: { pump: pumpOf({ ...hostInputs, ...callInputs(find, reportState) }) } });
