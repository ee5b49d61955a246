// Stands in for cpp/ParleyMls.cpp, which this Hermes cannot load. The calls reach the same C module, in a process of its own.
import { callSync, newId, send } from "./loop.js";
import { ParleyPlatform, phone } from "./state.js";

const ParleyMls = {
  open() {
    const id = newId();
    callSync("mlsOpen", id);
    return { id };
  },
  call: ({ id }, request) => callSync("mlsCall", id, new Uint8Array(request)).slice().buffer,
  close: ({ id }) => send("mlsClose", id),
};

export const TurboModuleRegistry = {
  get: (name) => ({ ...(phone.hasMlsModule && { ParleyMls }), ...(phone.hasStorageModule && { ParleyPlatform }) })[name] ?? null,
};
