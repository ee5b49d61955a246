import type { Core } from "../core/core.js";
import type { Layer } from "../core/layer.js";
import type { Choices } from "./context.js";
import { MlsLayer } from "./layer.js";
import type { Mls } from "./mls.js";
import type { EncryptionStore } from "./store.js";
import { TimerClock } from "./timer-clock.js";
import { Vault } from "./vault.js";

/** How often the module has trapped on an input, by its digest. It outlasts the instances. */
const traps = new Map<string, number>();

/** Opens the layer on a new instance of the module, which it then owns. */
export async function openLayer(core: Core, mls: Mls, store: EncryptionStore, choices: Choices): Promise<Layer> {
  try {
    core.putMeta();
    await core.committed(); // fails in a tab that is no longer the leader, before it takes the store
  } catch (e) {
    mls.close();
    throw e;
  }
  const vault = new Vault(store, mls, traps, new TimerClock(core.clock));
  try {
    await vault.open(core.meta);
    return await MlsLayer.open(core, vault, choices);
  } catch (e) {
    await vault.close().catch(() => {});
    throw e;
  }
}
