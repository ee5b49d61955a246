// Checks the interpreter and the set of scenarios, without a server.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Actor } from "./actor.mjs";
import { folder, load, parse } from "./format.mjs";

const read = (file) => JSON.parse(readFileSync(folder + file, "utf8"));

export function selfCheck() {
  checkRefusals();
  checkRepetition();
  checkEverythingIsUsed();
  checkFaults();
}

function checkRefusals() {
  for (const { why, scenario } of [...read("testdata/refused.json"), { why: "no object", scenario: [] }]) {
    assert.throws(
      () => parse(scenario),
      (error) => error.message.includes(why),
      `${JSON.stringify(scenario)} must be refused with "${why}"`,
    );
  }
}

function checkRepetition() {
  const inner = [
    { do: "send", actor: "ann", in: "room {i}", text: "hello {i}" },
    { expect: "messages", actor: "ann", in: "room {i}", are: ["ann: {i}", { each: "bob: {i}", from: 3, to: 4 }] },
  ];
  const { steps } = parse({ name: "n", proves: "p", actors: { ann: {} }, steps: [{ repeat: 2, steps: inner }] });
  assert.deepEqual(steps.slice(2), [
    { do: "send", actor: "ann", in: "room 2", text: "hello 2" },
    { expect: "messages", actor: "ann", in: "room 2", are: ["ann: 2", "bob: 3", "bob: 4"] },
  ]);
}

/** Finds what the format offers and no scenario needs. */
function checkEverythingIsUsed() {
  const scenarios = load();
  const flatten = (steps) => steps.flatMap((step) => step.together?.flatMap(flatten) ?? step);
  const steps = scenarios.flatMap((scenario) => flatten(scenario.steps));
  const format = read("format.json");
  for (const kind of ["do", "stage", "expect"]) {
    const unused = Object.keys(format[kind]).filter((verb) => !steps.some((step) => step[kind] === verb));
    assert.deepEqual(unused, [], `no scenario uses these kinds of "${kind}": ${unused.join(", ")}`);
  }
  assert.ok(scenarios.filter(({ failsAt }) => failsAt === undefined).length >= 30, "fewer than 30 scenarios were found");
}

/** An SDK that reports a message twice, or one out of order, must fail. */
function checkFaults() {
  const message = (seq) => ({
    type: "messages",
    id: "1",
    items: [{ type: "message", seq, from: "bob", text: "hello", mentions: [], reactions: [] }],
  });
  const restored = { type: "restored", id: "1", from: 2 };
  for (const [events, faulty] of [
    [[message(1), message(2), message(5)], false],
    [[message(1), message(2), message(2)], true],
    [[message(1), message(1), message(2)], true],
    [[message(2), message(1)], true],
    [[message(1), message(2), restored, message(2)], false],
    [[message(1), message(2), restored, message(1)], true],
  ]) {
    const actor = new Actor(undefined, "ann", { user: "ann" });
    for (const event of events) actor.take(event);
    assert.equal(actor.fault !== undefined, faulty, `after ${JSON.stringify(events)} the fault is ${actor.fault}`);
  }
}
