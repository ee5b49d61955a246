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
      await link().call("setPush", { ...address, provider });
    },
    remove: () => link().call("setPush", {}),
    async settings() {
      const { provider: number, address, hidePreview, dataOnly, ...server } = await link().call("pushSettings");
      const provider = pushProviders[number];
      return { ...server, ...(provider && { registered: { provider, address, hidePreview, ...(dataOnly && { dataOnly }) } }) };
    },
  };
}
