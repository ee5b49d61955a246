// Plays scenarios with the Go SDK, through internal/test/goactor.
import { ActorProcess } from "../../conformance/process.mjs";
import { openRemote } from "../../conformance/remote.mjs";
import { newDirectory } from "./stage.mjs";
import { timeout } from "./wait.mjs";

/**
 * Starts the one process that has all clients. The result is like those of sdks.mjs.
 *
 * @param {import("./stage.mjs").Control} control
 */
export function startGo(control) {
  const actor = new ActorProcess([control.build("./internal/test/goactor")]);
  return {
    name: "file",
    patience: timeout(30_000),
    newStore: newDirectory,
    open: (directory, options) => openRemote(actor, { ...options, directory }),
    file: (_directory, content) => content,
    download: async (client, id, media) => (await client.download(id, media)).bytes,
    /** Rejects if the process has crashed, or its clients have left a goroutine. */
    async stop() {
      if ((await actor.stop()) !== 0) throw new Error(`the Go actor has failed\n${actor.explain([])}`);
    },
  };
}
