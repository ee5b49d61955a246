// Polls: their card, the value of a vote, and their view. The SDK checks a card itself, because the server cannot check an encrypted one.
import type { Card } from "./api.js";
import { ParleyError } from "./errors.js";
import type { Poll, PollSettings } from "./poll-api.js";
import type { Annotations } from "./store.js";
import { isBlank, withoutBidiControls } from "./text/characters.js";
import { fromHex } from "./wire/bytes.js";
import { ANNOTATION_CLOSED, ANNOTATION_VOTE } from "./wire/schema.js";

const questionMax = 300;
const optionMax = 100;
const optionsMax = 12;

/** The fixed fields of a poll. */
export interface PollTerms extends Pick<Poll, "question" | "maxChoices" | "anonymous" | "closes"> {
  readonly options: readonly string[];
}

const isText = (value: unknown, max: number): value is string => typeof value === "string" && value !== "" && [...value].length <= max;

/** Returns the fields of a poll's card, or throws an error that names the invalid one. */
export function pollTerms(card: Card): PollTerms {
  const { question, options } = card;
  const choices = card.choices ?? 1;
  const anonymous = card.anonymous ?? false;
  if (!isText(question, questionMax)) throw new Error(`a poll's question has 1 to ${questionMax} characters`);
  if (!Array.isArray(options) || options.length < 2 || options.length > optionsMax)
    throw new Error(`a poll has 2 to ${optionsMax} options`);
  if (!options.every((option) => isText(option, optionMax))) throw new Error(`a poll's option has 1 to ${optionMax} characters`);
  if (typeof choices !== "number" || !Number.isInteger(choices) || choices < 1 || choices > options.length) {
    throw new Error(`the number of choices must be from 1 to ${options.length}`);
  }
  if (typeof anonymous !== "boolean") throw new Error("anonymous must be true or false");
  const terms = { question, options, maxChoices: choices, anonymous };
  if (card.closes === undefined || card.closes === null) return terms;
  const closes = new Date(typeof card.closes === "string" && /^\d{4}-.+T.+[Z+-]/.test(card.closes) ? card.closes : NaN);
  if (Number.isNaN(closes.getTime())) throw new Error("a poll's closing time is not a valid time");
  return { ...terms, closes };
}

/** Throws for a poll that voters could not make sense of. A received one is shown anyway, because it may have votes. */
export function checkNewPoll(card: Card): void {
  const { question, options } = pollTerms(card);
  const unknown = Object.keys(card).find((name) => !/^(type|question|options|choices|anonymous|closes)$/.test(name));
  if (unknown !== undefined) throw new Error(`a poll has no field "${unknown}"`);
  if ([question, ...options].some(isBlank)) throw new Error("a poll's question and options must not be blank");
  if (new Set(options.map((option) => option.trim())).size < options.length) throw new Error("a poll's options must all be different");
}

/** Returns the fields of a card's JSON, if it is a valid poll. */
export function pollOf(json: string | undefined): PollTerms | undefined {
  try {
    const card = json ? (JSON.parse(json) as Card) : undefined;
    return card?.type === "poll" ? pollTerms(card) : undefined;
  } catch {
    return undefined;
  }
}

/** Returns a poll's card, and the text that notifications, search and older apps use. */
export function pollMessage(question: string, options: readonly string[], settings: PollSettings): { text: string; card: Card } {
  const { maxChoices, anonymous, closes } = settings;
  // An invalid Date would become null in JSON, and the poll would never close.
  const time = closes && (new Date(closes).toJSON() ?? "invalid");
  const card = { type: "poll", question, options, choices: maxChoices, anonymous, closes: time };
  return { text: [question, ...Array.from(options ?? [], (option, i) => `${i + 1}. ${option}`)].join("\n"), card };
}

/** Returns the value of a vote: two bytes in which bit n is option n, or none to retract it. */
export function voteValue(options: readonly number[]): Uint8Array {
  if (!Array.isArray(options)) throw new ParleyError("bad_request", "a vote is a list of option indexes");
  let bits = 0;
  for (const option of options as readonly number[]) {
    if (!Number.isInteger(option) || option < 0 || option >= optionsMax)
      throw new ParleyError("bad_request", `there is no option ${option}`);
    bits |= 1 << option;
  }
  return new Uint8Array(bits ? [bits & 0xff, bits >> 8] : []);
}

/** Returns the poll of a valid card, with its totals. */
export function pollView(card: Card, annotations: Annotations = {}): Poll {
  const terms = pollTerms(card);
  const votes = annotations[ANNOTATION_VOTE];
  const [low = 0, high = 0] = fromHex(votes?.mine ?? "");
  const chosen = low | (high << 8);
  return {
    ...terms,
    question: withoutBidiControls(terms.question),
    options: terms.options
      .map(withoutBidiControls)
      .map((text, i) => ({ text, count: 0, users: [], ...votes?.tallies[i], mine: (chosen & (1 << i)) !== 0 })),
    voters: votes?.count ?? 0,
    closed: ANNOTATION_CLOSED in annotations,
    ...(votes?.incomplete && { incomplete: true }),
  };
}
