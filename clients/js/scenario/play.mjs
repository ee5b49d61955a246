// Plays a scenario.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { marker } from "../../../web/test/strict.mjs";
import { Actor } from "./actor.mjs";
import { act } from "./act.mjs";
import { shows, want } from "./shows.mjs";
import { timeout } from "./wait.mjs";

/** When an expectation is looked at again without an event. */
const lookAgain = 50;

/** The expectations that find a lost, duplicated or reordered message, or one that a user must not see. */
const strictExpectations = ["messages", "messagesOf", "received", "same", "holes"];

class StepError extends Error {
  constructor(step, what, cause) {
    super(`step ${step}, ${what}: ${cause.message}`, { cause });
    this.step = step;
  }
}

/** Plays a scenario on a stage of its own. One that must fail rejects if it does not. */
export async function play(control, scenario, subprotocol, sdk) {
  let failed;
  try {
    await playOnce(control, scenario, subprotocol, sdk);
  } catch (error) {
    failed = error;
  }
  if (scenario.failsAt === undefined) {
    if (failed !== undefined) throw failed;
  } else if (failed?.step !== scenario.failsAt) {
    throw new Error(`it must fail at step ${scenario.failsAt}, and ended with ${failed?.message ?? "nothing"}`, { cause: failed });
  }
}

async function playOnce(control, scenario, subprotocol, sdk) {
  const player = new Player(await control.stage(scenario.flags), subprotocol, sdk);
  let failed;
  try {
    for (const name of Object.keys(scenario.actors).sort()) {
      const actor = new Actor(player, name, scenario.actors[name]);
      player.actors.set(name, actor);
      await actor.open(false);
      await player.expect({ expect: "connection", actor: name, is: "synced" });
      if (actor.actor.encryption) await actor.client.encryption.account(); // a user's first actor makes their account key
    }
    await player.play(scenario.steps);
  } catch (error) {
    failed = error;
    failed.message += `\nthe server said:\n${await player.stage.log().catch(String)}`;
  }
  await player.end();
  if (failed !== undefined) throw failed;
}

class Player {
  constructor(stage, subprotocol, sdk) {
    this.sdk = sdk; // see sdks.mjs
    this.directory = mkdtempSync(join(tmpdir(), "parley-scenario-"));
    this.stage = stage;
    this.subprotocol = subprotocol;
    this.actors = new Map();
    this.rooms = new Map(); // ids of conversations, by the name in the scenario
    this.drafts = new Map(); // ids of drafts, likewise
    this.invites = new Map(); // codes, likewise
  }

  /** Closes all devices and the stage. */
  async end() {
    await Promise.allSettled([...this.actors.values()].filter((a) => a.client !== undefined).map((a) => a.close()));
    rmSync(this.directory, { recursive: true, force: true });
    await this.stage.end();
  }

  async play(steps) {
    for (const [i, step] of steps.entries()) {
      try {
        await this.step(step);
        this.noFaults();
      } catch (error) {
        throw new StepError(i + 1, nameOf(step), error);
      }
    }
  }

  async step(step) {
    if (step.do !== undefined) return act(this, step);
    if (step.stage !== undefined) return this.stage.do(step);
    if (step.expect !== undefined) return this.expect(step);
    const ended = await Promise.allSettled(step.together.map((branch) => this.play(branch)));
    const failed = ended.filter((e) => e.status === "rejected").map((e) => e.reason.message);
    if (failed.length > 0) throw new Error(failed.join("\n"));
  }

  /** Waits until an actor shows what a step says, and with `for`, goes on showing it that long. */
  async expect(step) {
    const within = step.within === undefined ? this.sdk.patience : timeout(step.within);
    const hold = step.for ?? 0;
    const actor = this.actors.get(step.actor);
    const begun = performance.now();
    let stalled = 0; // time in which this process could take no events, which does not count towards `within`
    let since;
    for (;;) {
      const [event, stop] = nextEvent(actor);
      const [got, wanted] = [await this.shows(actor, step), step.expect === "same" ? await this.shows(this.actors.get(step.of), step) : want(step)];
      const now = performance.now();
      since = got === wanted ? (since ?? now) : undefined;
      const shown = since !== undefined && now - since >= hold;
      const late = since === undefined && now - begun - stalled >= within;
      if (!shown && !late) {
        await event;
        stalled += Math.max(performance.now() - now - 2 * lookAgain, 0);
        this.noFaults();
        continue;
      }
      stop();
      if (shown) return;
      const mark = strictExpectations.includes(step.expect) ? marker : "";
      throw new Error(`${mark}after ${Math.round(now - begun)} ms it is\n${got}\nwant\n${wanted}${await this.knows(actor, step)}`);
    }
  }

  async shows(actor, step) {
    try {
      return await shows(this, actor, step);
    } catch (error) {
      return String(error.message);
    }
  }

  /** All that a device knows of the conversation of a step. */
  async knows(actor, step) {
    const v = this.rooms.has(step.in) ? await actor.client?.conversation(this.rooms.get(step.in)) : undefined;
    return v === undefined ? "" : `\nits device knows ${JSON.stringify(v, (_, x) => (typeof x === "bigint" ? String(x) : x))}`;
  }

  /** Throws what no SDK may do, whatever a scenario expects. */
  noFaults() {
    const faults = [...this.actors.values()].map((a) => a.fault).filter((f) => f !== undefined);
    if (faults.length > 0) throw new Error(faults.join("\n"));
  }

  room(name) {
    if (!this.rooms.has(name)) throw new Error(`no conversation was made as ${JSON.stringify(name)}`);
    return this.rooms.get(name);
  }

  invite(name) {
    if (!this.invites.has(name)) throw new Error(`no code was made as ${JSON.stringify(name)}`);
    return this.invites.get(name);
  }

  draft(name) {
    if (!this.drafts.has(name)) throw new Error(`no draft was sent as ${JSON.stringify(name)}`);
    return this.drafts.get(name);
  }
}

/** The next event of an actor, or a moment without one; and what ends waiting. */
function nextEvent(actor) {
  let stop;
  const event = new Promise((resolve) => {
    const timer = setTimeout(resolve, lookAgain);
    stop = () => {
      clearTimeout(timer);
      resolve();
    };
    const before = actor.changed;
    actor.changed = () => {
      actor.changed = before;
      before();
      stop();
    };
  });
  return [event, stop];
}

function nameOf(step) {
  if (step.do !== undefined) return `${step.actor} does ${step.do}`;
  if (step.stage !== undefined) return `the stage does ${step.stage}`;
  return step.expect !== undefined ? `${step.actor}'s ${step.expect}` : "together";
}
