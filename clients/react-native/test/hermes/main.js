// The program in Hermes: the conformance actor on the package's public API, and the tests of ../app.test.mjs.
/* global gc, HermesInternal */
import "./phone/globals.js";
import { eraseClient, openClient, ParleyError, repairClient } from "@parleychat/react-native";
import { notificationOf } from "@parleychat/react-native/push";
import { createActor } from "../../../conformance/js-actor.mjs";
import { listen, run, send } from "./phone/loop.js";
import { fileUrl, localPath, phone, setAppState } from "./phone/state.js";
import { bytesOf, textOf } from "./wire.mjs";

/** Gives each of the driver's directories a phone of its own. The package reads the phone's paths before it first waits. */
function accountOf(directory) {
  phone.home = directory;
  return directory;
}

async function open({ directory, ...options }) {
  const client = await openClient({ ...options, account: accountOf(directory) });
  const { download } = client;
  // The driver reads the file, so it needs the path on this machine.
  client.download = (...args) => download(...args).then((file) => ({ ...file, path: localPath(fileUrl(file.path)) }));
  return client;
}

listen(
  "line",
  createActor({
    open,
    write: (line) => send("output", line),
    toBase64: (bytes) => btoa(textOf(bytes)),
    fromBase64: (text) => bytesOf(atob(text)),
    ParleyError,
    statics: {
      notificationOf: (payload, texts) => notificationOf(JSON.parse(payload), texts),
      eraseDirectory: (directory) => eraseClient(accountOf(directory)),
      repairDirectory: async (directory, _, installation) =>
        (await repairClient(accountOf(directory), { installation })).map((path) => localPath(fileUrl(path))),
      memory() {
        gc();
        return { scriptHeap: HermesInternal.getInstrumentedStats().js_allocatedBytes };
      },
      setAppState,
      backgroundWork: () => phone.work,
      caseNames: async () => Object.keys((await import("./cases.jsx")).cases),
      runCase: async (name, setup) => (await import("./cases.jsx")).runCase(name, setup),
    },
  }),
);

// On Android, React Native fires no timers in the background, except during a headless task.
run(() => phone.os === "android" && phone.appState === "background" && phone.work[phone.work.length - 1] !== "begin");
