// Writes the Go package's types and methods.
import { banner, eventTypes, operations, pascal, records, wrap } from "./api.mjs";

const scalars = { time: "time.Time", bytes: "[]byte", integer: "int64", number: "float64", boolean: "bool", object: "Object", any: "any" };
const exported = (name) => pascal(name).replace(/(Id|Url|Ttl|Sha256)(?![a-z])/g, (initials) => initials.toUpperCase());
const comment = (doc) => wrap(doc).reduce((text, line) => `${text}// ${line}\n`, "");

/** The records and fields in which a zero value differs from an absent one. The OpenAPI file does not say that. */
const zeroMatters = new Set([
  ...operations.filter((op) => op.method === "PATCH").map((op) => op.body.name),
  "NewUser",
  "NewControls",
  "ImportMessagesRequest.after",
  "InspectMessagesQuery.after",
  "InspectMessagesQuery.before",
  "ImportedChange.text",
  // The server refuses these when they are empty. Dropping them would widen the result.
  "ListAllConversationsQuery.external_id",
  "AdminSearchMessagesQuery.conversation",
  "AdminSearchMessagesQuery.user",
  "SearchUserMessagesQuery.conversation",
  "SearchUserMessagesQuery.sender",
]);

function spell(type) {
  if (type.kind === "list") return `[]${spell(type.of)}`;
  if (type.kind === "map") return `map[string]${spell(type.of)}`;
  return type.name ?? scalars[type.kind] ?? "string";
}

function isPointer(owner, { name, type, required }) {
  if (required || ["list", "map", "object", "bytes", "any"].includes(type.kind)) return false;
  if (type.kind === "record") return type.name !== "EventUser"; // so that reading the actor of any event cannot panic
  return zeroMatters.has(owner) || zeroMatters.has(`${owner}.${name}`);
}

function declaration([name, fields]) {
  const lines = fields.map((f) => {
    const doc = `${f.doc ?? ""} ${f.type.values ? `One of: ${f.type.values.join(", ")}.` : ""}`;
    const tag = `\`json:"${f.name}${f.required ? "" : ",omitzero"}"\``;
    return `${comment(doc)}${exported(f.name)} ${isPointer(name, f) ? "*" : ""}${spell(f.type)} ${tag}`;
  });
  if (name === "CloudEvent") lines.push('// The data as it arrived, with the fields that Data lacks.\nRawData json.RawMessage `json:"-"`');
  const op = operations.find(({ body, query }) => body?.name === name || query?.name === name);
  if (op?.repeat === "keyed" && op.body.name === name) {
    lines.push('// Makes a later call a repeat of this one. The default is a new key.\nIdempotencyKey string `json:"-"`');
  }
  const doc = op ? `holds arguments of [Client.${exported(op.name)}]` : "is an object of the REST API or of its events";
  return `// ${name} ${doc}.\ntype ${name} struct {\n${lines.join("\n")}\n}\n`;
}

function advance({ paging, query }) {
  if (paging.by === "cursor") return 'at.Cursor = page.Cursor\nreturn page.Cursor != ""';
  if (paging.by === "range") return `at.After = ${zeroMatters.has(`${query.name}.after`) ? "&" : ""}page.To\nreturn page.To < page.Last`;
  const items = `page.${exported(paging.items)}`;
  return `if len(${items}) == 0 {\nreturn false\n}\nat.After = ${items}[len(${items})-1].Seq\nreturn true`;
}

function methods(op) {
  const name = exported(op.name);
  const parts = ["body", "query"].filter((part) => op[part]);
  const segments = op.segments.map((segment) => segment.name);
  const parameters = [
    "ctx context.Context",
    ...op.segments.map((s) => `${s.name} ${spell(s.type)}`),
    ...parts.map((p) => `${p} ${op[p].name}`),
  ];
  const call = [`method: "${op.method}"`, `path: "${op.path}"`, `repeat: repeat${pascal(op.repeat)}`];
  if (segments.length > 0) call.push(`segments: []any{${segments}}`);
  if (op.repeat === "keyed") call.push("key: body.IdempotencyKey");
  call.push(...parts.map((part) => `${part}: ${part}`));
  const head = `// ${name} calls ${op.method} ${op.path}.\n${comment(op.doc)}func (c *Client) ${name}(${parameters})`;
  if (!op.result) return [`${head} error {\nreturn c.do(ctx, call{${call}}, nil)\n}\n`];
  const result = spell(op.result);
  const one = `${head} (${result}, error) {\nreturn fetch[${result}](ctx, c, call{${call}})\n}\n`;
  if (!op.paging) return [one];
  const start = zeroMatters.has(`${op.query.name}.after`) ? "if query.After == nil {\nquery.After = new(int64)\n}\n" : "";
  const all = `// ${name}Pages yields every page of [Client.${name}]. An error ends it.
    func (c *Client) ${name}Pages(${parameters}) iter.Seq2[${result}, error] {
      ${start}get := func(at ${op.query.name}) (${result}, error) { return c.${name}(${["ctx", ...segments, "at"]}) }
      return pages(query, get, func(at *${op.query.name}, page ${result}) bool {\n${advance(op)}\n})
    }\n`;
  return [one, all];
}

const constant = (type) => `Type${exported(type.replace(/^parley\.|\.v1$/g, ""))}`;
const header = (...imports) => `// ${banner}\n\npackage admin\n\nimport (\n${imports.map((name) => `"${name}"\n`).join("")})\n`;

export default {
  "admin/types.gen.go": `${header("encoding/json", "time")}
// The types of a [CloudEvent] that this version knows.
const (\n${eventTypes.map((type) => `${constant(type)} = "${type}"\n`).join("")})

var eventTypes = []string{\n${eventTypes.map((type) => `${constant(type)},\n`).join("")}}

${[...records].map(declaration).join("\n")}`,
  "admin/operations.gen.go": `${header("context", "iter")}\n${operations.flatMap(methods).join("\n")}`,
};
