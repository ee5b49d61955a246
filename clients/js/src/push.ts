import type { PushApi } from "./api.js";
import type { Link } from "./core/calls.js";
import { ParleyError } from "./errors.js";
import { pushProviders } from "./views.js";

/** Implements `Client.push`. */
export function pushApi(link: () => Link): PushApi {
  return {
    async set(address) {
      const provider = pushProviders.indexOf(address.provider);
      if (provider < 1) throw new ParleyError("bad_request", `invalid push provider ${address.provider}`);
      // With a topic, the protocol takes the address in a field of its own.
      await link().call("setPush", { ...address, provider, ...(address.topic && { address: "", topicAddress: address.address }) });
    },
    remove: () => link().call("setPush", {}),
    async settings() {
      const { provider: number, address, hidePreview, dataOnly, topic, ...server } = await link().call("pushSettings");
      const provider = pushProviders[number];
      const options = { ...(dataOnly && { dataOnly }), ...(topic && { topic }) };
      return { ...server, ...(provider && { registered: { provider, address, hidePreview, ...options } }) };
    },
  };
}
