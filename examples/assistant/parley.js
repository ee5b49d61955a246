// The client of the admin API, for one tenant.
import { Parley } from "@parleychat/server";

export function connect(url, key, tenant) {
  if (key.startsWith("parley_all_") && !tenant) {
    throw new Error("PARLEY_KEY is for all tenants; set the environment variable PARLEY_TENANT to the number of one");
  }
  const parley = new Parley({ url, key });
  return tenant ? parley.forTenant(Number(tenant)) : parley;
}
