// Uses a key for all tenants. The arguments are a server, that key, and a key of one tenant.
import { Parley } from "@parleychat/server";

const [url, key, ordinary] = process.argv.slice(2);
const parley = new Parley({ url, key });
const clients = [0, 7].map((tenant) => [tenant, parley.forTenant(tenant)]);
for (const [tenant, client] of clients) await client.importUsers({ users: [{ user: `user${tenant}` }] });
for (const [, client] of clients) console.log((await client.listUsers()).users.map(({ user }) => user).join(" "));
console.log((await parley.getUsage()).tenants.map(({ tenant }) => tenant).join(" "));
for (const call of [
  () => parley.listUsers(),
  () => new Parley({ url, key: ordinary }).forTenant(0),
  ...[undefined, "7", -1, 1.5, 2 ** 32].map((tenant) => () => parley.forTenant(tenant)),
]) {
  try {
    await call();
  } catch (error) {
    console.log(error.message);
  }
}
