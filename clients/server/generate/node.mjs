// Writes the Node package's types and methods.
import { banner, eventTypes, operations, parameterKind, pascal, records } from "./api.mjs";

const scalars = { time: "string", bytes: "string", integer: "number", object: "Record<string, unknown>", any: "unknown" };
const union = (values) => values.map((value) => JSON.stringify(value)).join(" | ");
const comment = (doc) => (doc ? `  /** ${doc.replaceAll("*/", "*\\/")} */\n` : "");

function spell(type, prefix = "") {
  if (type.kind === "record") return prefix + type.name;
  if (type.kind === "enum") return union(type.values);
  if (type.kind === "list") return `Array<${spell(type.of, prefix)}>`;
  if (type.kind === "map") return `Record<string, ${spell(type.of, prefix)}>`;
  return scalars[type.kind] ?? type.kind;
}

const special = { "CloudEvent.type": "EventType | (string & {})", "EventData.metadata": "Record<string, unknown> | null" };

function declaration([name, fields]) {
  const lines = fields.map(
    (f) => `${comment(f.doc)}  ${f.name}${f.required ? "" : "?"}: ${special[`${name}.${f.name}`] ?? spell(f.type)};\n`,
  );
  return `export interface ${name} {\n${lines.join("")}}\n`;
}

const parameter = (field) => `${field.name}: "${parameterKind(field)}"`;

function methods(op) {
  const name = op.name[0] + pascal(op.name).slice(1);
  const parts = ["body", "query"].filter((part) => op[part]);
  const parameters = [
    ...op.segments.map((segment) => `${segment.name}: ${spell(segment.type)}`),
    ...parts.map((part) => `${part}: t.${op[part].name}${records.get(op[part].name).some((f) => f.required) ? "" : " = {}"}`),
    `options?: ${op.repeat === "keyed" ? "KeyedOptions" : "CallOptions"}`,
  ].join(", ");
  const result = op.result ? spell(op.result, "t.") : "void";
  const path = op.path.replace(/\{(\w+)\}/g, '${segment($1, "$1")}');
  const call = [`id: "${op.id}"`, `method: "${op.method}"`, `path: \`${path}\``, `repeat: "${op.repeat}"`, ...parts];
  if (op.query) call.push(`parameters: { ${records.get(op.query.name).map(parameter).join(", ")} }`);
  const one = `${comment(op.doc)}  async ${name}(${parameters}): Promise<${result}> {
    return this.call({ ${call.join(", ")} }, options);
  }\n`;
  if (!op.paging) return [one];
  const next = { cursor: "pages.byCursor", range: "pages.byRange", item: `(page) => pages.afterLast(page.${op.paging.items})` };
  const first = op.paging.by === "range" ? "pages.fromStart(query)" : "query";
  const values = [...op.segments.map((segment) => segment.name), "at", "options"].join(", ");
  const all = `${comment(`Yields every page of ${name}.`)}  ${name}Pages(${parameters}): AsyncGenerator<${result}, void> {
    return pages.iterate<t.${op.query.name}, ${result}>(${first}, (at) => this.${name}(${values}), ${next[op.paging.by]});
  }\n`;
  return [one, all];
}

export default {
  "node/src/types.gen.ts": `// ${banner}

/** The event types that this version knows. */
export type EventType =${eventTypes.map((type) => `\n  | "${type}"`).join("")};

${[...records].map(declaration).join("\n")}`,

  "node/src/operations.gen.ts": `// ${banner}
import * as pages from "./pages.js";
import { segment, Transport, type CallOptions, type KeyedOptions } from "./transport.js";
import type * as t from "./types.gen.js";

/** One method for each admin operation. */
export class Operations extends Transport {
${operations.flatMap(methods).join("\n")}}
`,
};
