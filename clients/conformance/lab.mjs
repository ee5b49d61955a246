// What a test gets: servers, actors, devices and a directory, all of which end with it.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { isDeepStrictEqual } from "node:util";
import { strictly } from "../../web/test/strict.mjs";
import { poll } from "../js/scenario/wait.mjs";
import { ActorProcess, SdkError } from "./process.mjs";
import { openRemote } from "./remote.mjs";

export const long = Boolean(process.env.LONG || process.env.PARLEY_LONG);
export const nodeActor = [process.execPath, fileURLToPath(new URL("node-actor.mjs", import.meta.url))];
export const hour = 3_600_000;

export class Lab {
  directory = mkdtempSync(join(tmpdir(), "parley-conformance-"));
  #run;
  #stage;
  #clients = [];
  #actors = [];
  #cleanups = [];

  /** @param run Has the stage `control`, the actor's `command`, and `sharedActor()`. */
  constructor(run) {
    this.#run = run;
    this.command = run.command;
    this.control = run.control;
  }

  /** The process that the tests share. */
  get actor() {
    return this.#run.sharedActor();
  }

  /** Returns the test's server. The first call starts it, with extra flags. */
  stage(flags) {
    return (this.#stage ??= this.control.stage(flags));
  }

  /** Starts a process for this test alone. */
  startActor(command = this.command) {
    this.#actors = [...this.#actors.filter((actor) => !actor.failed), new ActorProcess(command)];
    return this.#actors.at(-1);
  }

  after(cleanup) {
    this.#cleanups.push(cleanup);
  }

  /** Opens a client without any help, and closes it when the test ends. */
  async openClient(actor, options) {
    const client = await openRemote(actor, options);
    this.#clients = [...this.#clients.filter((c) => !c.actor.failed || c.actor === this.#actors.at(-1)), client];
    return client;
  }

  /** Opens a user's device. The same `name` gives the same stores and network. `client.seen` collects its events. */
  async open(user, { name = user, actor = this.actor, ...options } = {}) {
    const stage = await this.stage();
    const { url } = await stage.actor(name);
    const client = await this.openClient(actor, {
      url,
      directory: join(this.directory, name),
      device: { name, platform: "conformance" },
      token: () => stage.token(user, 24 * hour),
      ...options,
    });
    client.seen = [];
    client.on("*", (event) => client.seen.push(event));
    return client;
  }

  /** Opens a device, and waits until it has synced and others can encrypt for it. */
  async online(user, options = {}) {
    const client = await this.open(user, options);
    await reaches(client, "online");
    if (options.encryption) await eventually(`${user} has an account`, async () => (await client.encryption.account()).state !== "none");
    return client;
  }

  /** Describes what the test's actors did last, and adds the server's log, in which the gate looks for a panic. */
  async explain() {
    const actors = new Set([...this.#actors, ...this.#clients.map((c) => c.actor)]);
    if (actors.size === 0) actors.add(this.actor);
    const lastActions = [...actors].map((actor) => {
      const names = this.#clients.filter((c) => c.actor === actor).map((c) => c.name);
      return actor.explain(names.length > 0 && !this.#actors.includes(actor) ? names : undefined);
    });
    const serverLog = await this.#stage?.then((stage) => stage.log()).catch(String);
    return [...lastActions, serverLog ?? ""].join("\n");
  }

  async end() {
    await Promise.all(this.#actors.map((actor) => actor.stop()));
    await Promise.allSettled(this.#clients.map((client) => client.close()));
    await Promise.allSettled([...this.#cleanups.map(async (cleanup) => cleanup()), this.#stage?.then((stage) => stage.end())]);
    await rm(this.directory, { recursive: true, force: true, maxRetries: 10 });
  }
}

/** Waits until `look` returns `expected`. */
export async function eventually(what, look, expected = true) {
  let actual;
  const reached = await poll(async () => {
    actual = await look();
    return isDeepStrictEqual(actual, expected);
  });
  assert.ok(reached, `waited in vain until ${what}: got ${JSON.stringify(actual)}, want ${JSON.stringify(expected)}`);
}

/** Waits for a connection status. A client that has stopped fails at once. */
export function reaches(client, status) {
  return eventually(
    `the client is ${status}`,
    async () => {
      const connection = await client.connection;
      assert.ok(connection.status !== "stopped" || status === "stopped", `the client stopped: ${JSON.stringify(connection.error)}`);
      return connection.status;
    },
    status,
  );
}

/** Creates a direct conversation, and waits until both devices can use it. */
export async function direct(client, peer, encrypted = false) {
  const { id } = await client.createDirect((await peer.state()).user, { encrypted });
  await Promise.all([client, peer].map((c) => knows(c, id, encrypted)));
  return id;
}

/** Creates a group of two in the same way. */
export async function group(client, peer, encrypted = false) {
  const { id } = await client.createGroup("garden", [(await peer.state()).user], { encrypted });
  await Promise.all([client, peer].map((c) => knows(c, id, encrypted)));
  return id;
}

/** Waits until a device has a conversation, and its keys if it is encrypted. */
export async function knows(client, id, encrypted) {
  await eventually("the device has the conversation", async () => (await client.conversation(id))?.encrypted, encrypted);
  if (encrypted) await eventually("the device has joined the group", async () => (await client.encryption.status(id)).joined);
}

/** Returns random bytes that start like a JPEG, which is what the server checks. */
export const randomPhoto = (size) => Buffer.concat([Buffer.from("ffd8ffe000104a46494600", "hex"), randomBytes(size)]);

/** Returns the users' messages among some items. */
export const written = (items) => items.filter((item) => item.type === "message" && item.kind !== "system");
export const textOf = (message) => message.text ?? `<${message.unreadable ?? message.kind}>`;

/** Waits until a device holds exactly these texts, and returns the messages. */
export async function holds(client, id, texts) {
  let messages;
  const look = async () => (messages = written((await client.messages(id)).items)).map(textOf);
  await strictly(() => eventually("the device holds the messages", look, texts));
  return messages;
}

/** Checks that a failure has one of some codes, and that no JavaScript shows in it. */
export function assertTyped({ code, message, sdkMessage = message }, ...codes) {
  assert.ok(codes.includes(code), `got the error ${code} (${sdkMessage}), want ${codes.join(" or ")}`);
  assert.match(sdkMessage, /\w/, "the error has no message");
  assert.doesNotMatch(
    sdkMessage,
    /\b(Type|Reference|Range|Syntax|Parley|Store)Error\b|\bundefined\b|\[object |\.m?js\b|\n\s+at |QuickJs|JavaScript/,
  );
}

/** Checks that a call fails with a typed error, and returns that. */
export async function rejects(call, ...codes) {
  const error = await call.then(
    () => assert.fail(`the call succeeded, want ${codes.join(" or ")}`),
    (e) => e,
  );
  if (!(error instanceof SdkError)) throw error;
  assertTyped(error, ...codes);
  return error;
}
