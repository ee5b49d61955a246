// The table of wrong values, applied to every parameter of every admin operation in the OpenAPI file.
//
// A case has a method's arguments, in which a string such as "$stream" stands for a value of the program's language.
// The call must either fail and name the field, or send what it sends without the field.
import { operations, parameterKind, records } from "../generate/api.mjs";

const anotherType = { boolean: [{}], list: [{}], object: ["x", [1]], record: ["x"], integer: ["x", true] };

function wrongValues({ kind }) {
  const inside =
    kind === "object"
      ? [
          { type: "a.b", value: "$stream" },
          { type: "a.b", value: ["$nan"] },
        ]
      : [];
  return ["$unset", null, "$stream", "$nan", "$function", "$badTime", ...(anotherType[kind] ?? [true, {}]), ...inside];
}

/** Go cannot tell these from a value: 0, an empty list, and a reply without text. */
const zeroIsValid = ({ name, type }) => type.kind === "list" || ["offset", "option", "text", "voters"].includes(name);

/** Returns a valid value, with only the required fields. */
function sample({ name, type }, conversation) {
  if (type.kind === "list") return [sample({ name, type: type.of }, conversation)];
  if (type.kind === "record") {
    const required = records.get(type.name).filter((field) => field.required);
    return Object.fromEntries(required.map((field) => [field.name, sample(field, conversation)]));
  }
  const byName = { conversation, media: conversation, device: conversation, sha256: "0".repeat(64) };
  return type.values?.[0] ?? byName[name] ?? { integer: 1, boolean: true, time: "2020-01-01T00:00:00Z" }[type.kind] ?? "ann";
}

/** Yields a field and all fields inside it. `build` returns the arguments that have a given value there. */
function* places(field, build, conversation) {
  yield { field, build };
  const { name, type } = field;
  if (type.kind === "list") yield* places({ name, type: type.of, required: true, item: true }, (value) => build([value]), conversation);
  for (const inner of records.get(type.name) ?? []) {
    yield* places(inner, (value) => build({ ...sample(field, conversation), [inner.name]: value }), conversation);
  }
}

function* placesOf(op, conversation) {
  const parts = ["body", "query"].filter((name) => op[name]).map((name) => ({ name, type: op[name], whole: true }));
  const parameters = [...op.segments, ...parts];
  const valid = parameters.map((parameter) => sample(parameter, conversation));
  for (const [i, parameter] of parameters.entries()) yield* places(parameter, (value) => valid.with(i, value), conversation);
}

function canExpress(language, field, value) {
  const unset = value === "$unset" || value === null;
  if (field.whole) return language === "mjs" && !unset;
  if (language !== "go") return true;
  return value?.type === "a.b" || (value === null && !field.item && !(field.required && zeroIsValid(field)));
}

/** Yields the cases for a language, which is the extension of its files. */
export function* wrongCalls(language, conversation) {
  for (const op of operations) {
    for (const { field, build } of placesOf(op, conversation)) {
      const isFilter = records.get(op.query?.name)?.includes(field) && parameterKind(field).startsWith("filter");
      for (const value of wrongValues(field.type).filter((value) => canExpress(language, field, value))) {
        const omitted = !field.required && (value === "$unset" || value === null);
        const warning = omitted && isFilter && language !== "go" ? `${op.id}: ${field.name} is given without a value` : undefined;
        const call = { field: field.name, segments: op.segments.length, arguments: build(value), warning };
        for (const method of op.paging ? [op.name, `${op.name}-pages`] : [op.name]) {
          yield { ...call, method, sameAs: omitted ? build(undefined) : undefined };
        }
      }
    }
  }
}
