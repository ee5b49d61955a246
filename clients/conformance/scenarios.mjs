// The shared scenarios of clients/scenarios, played through an actor.
import { load } from "../js/scenario/format.mjs";
import { play } from "../js/scenario/play.mjs";
import { onHost } from "../js/scenario/sdks.mjs";
import { hour, long } from "./lab.mjs";

/** The short form: much of the API and the main faults, with little waiting. */
const short = [
  "answer-lost",
  "answers-and-mentions",
  "cards-and-controls",
  "closed-then-back",
  "encrypted-direct",
  "hidden-everywhere",
  "join-by-code",
  "server-killed",
  "ticks",
];

function through(lab) {
  return {
    ...onHost,
    open(directory, { token, ...options }, again) {
      // A device that was away has news at once, and the scenario expects it as events. An expired
      // first token keeps it offline until the actor has subscribed, however slow that is.
      let first = true;
      const opened = lab.openClient(lab.actor, {
        ...options,
        directory,
        token() {
          if (!first) return opened.then(() => token());
          first = false;
          return again ? token(-hour) : token();
        },
      });
      return opened;
    },
  };
}

export function tests({ all }) {
  const scenarios = load();
  const missing = short.filter((file) => !scenarios.some((s) => s.file === file));
  if (missing.length > 0) throw new Error(`no scenario is named ${missing.join(", ")}`);
  return Object.fromEntries(
    scenarios
      .filter(({ file }) => long || all || short.includes(file))
      .map((scenario) => [scenario.file, (lab) => play(lab.control, scenario, "proto", through(lab))]),
  );
}
