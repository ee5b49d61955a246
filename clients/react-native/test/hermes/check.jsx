// Helpers for the cases that run in Hermes.
import { openClient, ParleyProvider, useClient, useConnection } from "@parleychat/react-native";
import { create } from "react-test-renderer";
import { addTimer } from "./phone/loop.js";

const patience = process.env.PATIENCE_MS; // set by build.mjs

/** The server checks that a file starts as its type does. */
export const png = Uint8Array.of(0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a, 0, 0, 0, 0);

export function equal(actual, expected) {
  const [a, b] = [actual, expected].map((value) => JSON.stringify(value));
  if (a !== b) throw new Error(`got ${a}, expected ${b}`);
}

/** Returns the first truthy result of `probe`. It also polls while the app's timers are frozen. */
export const until = (probe) => poll(probe, new Error().stack.split("\n").slice(2, 4).join(""));

async function poll(probe, place) {
  for (const end = Date.now() + patience; Date.now() < end;) {
    const result = await probe();
    if (result) return result;
    await new Promise((resolve) => addTimer(resolve, 25, { always: true }));
  }
  throw new Error(`timed out waiting at ${place}`);
}

/** Returns the code of the error with which a promise rejects. */
export const codeOf = (promise) =>
  promise.then(
    () => "no error",
    (e) => e.code ?? String(e),
  );

export const online = (client) => until(() => client.connection.status === "online" && client);

const ends = [];

/** Unmounts and closes what the case has left. */
export async function cleanUp() {
  for (const end of ends.splice(0).reverse()) await end();
}

/** Making keys is slow over the debugger's pipe, so encryption is off unless a case sets it. `undefined` gives the default. */
export async function open({ url, tokens }, user, options) {
  const client = await openClient({ url, token: () => tokens[user], account: user, encryption: false, ...options });
  ends.push(() => client.close());
  return client;
}

/** Opens both users' clients and their conversation. Bob's stays connected in the background. */
export async function pair(setup, options) {
  const ann = await online(await open(setup, "ann", options));
  const bob = await online(await open(setup, "bob", { ...options, pauseInBackground: false }));
  const { id } = await bob.createDirect(ann.user, { encrypted: !!options?.encryption });
  await until(() => ann.conversation(id));
  return { ann, bob, id };
}

export const textsOf = async (client, id) => (await client.messages(id)).items.flatMap((item) => item.text ?? []);

/** Renders Ann's provider. `seen` has the latest client and connection, and what `useMore` returns. */
export function mount({ url, tokens }, { useMore = () => ({}), children, ...first } = {}) {
  const seen = {};
  function Probe() {
    Object.assign(seen, { client: useClient(), connection: useConnection() }, useMore());
    return children ?? null;
  }
  const tree = (props) => (
    <ParleyProvider url={url} token={tokens.ann} account="ann" options={{ encryption: false }} {...first} {...props}>
      <Probe />
    </ParleyProvider>
  );
  const renderer = create(tree());
  ends.push(() => {
    renderer.unmount();
    return seen.client?.close();
  });
  return {
    seen,
    renderer,
    update: (props) => renderer.update(tree(props)),
    online: () => until(() => seen.connection?.status === "online" && seen.client),
  };
}
