// Writes Kotlin for the parts of the API model: names, types, documentation, and the code that reads and writes values.
import { model } from "../../js/generate/model.mjs";

export const types = new Map(model.types.map((type) => [type.name, type]));

/** `Parley.open` takes the URL and the directory as parameters of its own. */
const { fields: openFields } = types.get("OpenOptions");
types.delete("OpenOptions");
types.set("ClientOptions", {
  kind: "struct",
  name: "ClientOptions",
  doc: "The options for opening a client. Null selects the default.",
  input: true,
  fields: openFields.filter(({ name }) => name !== "url" && name !== "directory"),
});

/** Kotlin overloads what the bridge must name apart. */
const wrapped = new Set(["notificationOf", "readNotification", "eraseDirectory", "repairDirectory"]);
const overloads = { sendData: "send", sendFileBytes: "sendFile", editData: "edit", deleteRangeForMe: "deleteForMe", uploadBytes: "upload" };

/** A method that is wrapped by hand gets an internal function. `open` gets none. */
export const methods = model.methods
  .filter(({ name }) => name !== "open")
  .map((method) => {
    const manual = method.manual || wrapped.has(method.name);
    return { ...method, manual, name: manual ? `${method.name}Call` : (overloads[method.name] ?? method.name) };
  });

const isFile = ({ name, type }) => type.kind === "string" && /^(path|directory|\w+Directory)$/.test(name);

/** Adds `id`, the Kotlin name, to a field or a parameter. */
export function member(source) {
  if (isFile(source)) return { ...source, id: source.name === "path" ? "file" : source.name, type: { kind: "file" } };
  return { ...source, id: source.name === "seconds" ? "duration" : source.name.replace(/_(.)/g, (_, c) => c.toUpperCase()) };
}

export const fieldsOf = (type) => types.get(type.name).fields.map(member);
export const constant = (value) => value.toUpperCase();
export const indent = (text) => text.replace(/^(?=.)/gm, "    ");

/** For each kind: the Kotlin type, the expression that reads it from JSON, and the one that writes it. */
const kinds = {
  string: ["String", (j) => `${j}.string`, (v) => `json(${v})`],
  bool: ["Boolean", (j) => `${j}.bool`, (v) => `json(${v})`],
  int: ["Int", (j) => `${j}.int`, (v) => `json(${v})`],
  long: ["Long", (j) => `${j}.long`, (v) => `json(${v})`],
  uint64: ["ULong", (j) => `${j}.string.toULong()`, (v) => `json(${v}.toString())`],
  date: ["Instant", (j) => `${j}.instant`, (v) => `json(${v})`],
  bytes: ["ByteString", (j) => `bytes(${j})`, (v) => `json(${v})`],
  json: ["JsonObject", (j) => `${j}.metadata`, (v) => `json(${v}.toString())`],
  file: ["File", (j) => `File(${j}.string)`, (v) => `json(${v}.absolutePath)`],
  s: ["Duration", (j) => `${j}.long.seconds`, (v) => `json(${v}.inWholeSeconds)`],
  ms: ["Duration", (j) => `${j}.long.milliseconds`, (v) => `json(${v}.inWholeMilliseconds)`],
};

function kindOf(type) {
  if (type.kind === "list") {
    return [
      `List<${typeName(type.of)}>`,
      (j) => `${j}.list { ${read(type.of, "it")} }`,
      (v) => `array(${v}.map { ${write(type.of, "it")} })`,
    ];
  }
  if (type.name)
    return [type.name, (j) => `read${type.name}(${j})`, (v) => (type.kind === "enum" ? `json(${v}.wire)` : `write${type.name}(${v})`)];
  const kind = kinds[type.unit ?? type.kind];
  if (!kind) throw new Error(`no Kotlin type for ${JSON.stringify(type)}`);
  return kind;
}

export const typeName = (type) => kindOf(type)[0];
export const read = (type, json, optional) => (optional ? `${json}.present?.let { ${read(type, "it")} }` : kindOf(type)[1](json));
export const write = (type, value, optional) => (optional ? `${value}?.let { ${write(type, "it")} }` : kindOf(type)[2](value));

export const nullable = (field) => field.optional && field.default === undefined;

/** A parameter or a property, with its default. */
export const declare = (field) =>
  `${field.id}: ${typeName(field.type)}${nullable(field) ? "? = null" : field.optional ? ` = ${field.default}` : ""}`;

export const readField = (field, json) =>
  read(field.type, `${json}["${field.name}"]`, field.optional) + (field.default === undefined ? "" : ` ?: ${field.default}`);

export const writeFields = (fields, prefix) => fields.map((f) => `"${f.name}" to ${write(f.type, prefix + f.id, nullable(f))}`);

const codes = new Set(types.get("FailureCode").values.map(({ value }) => value));

export function kdoc(...parts) {
  const text = parts
    .filter(Boolean)
    .join("\n")
    .replace(/`(\w+)`/g, (quoted, word) => (codes.has(word) && /_|^unsupported$/.test(word) ? `[FailureCode.${constant(word)}]` : quoted))
    .replace(/`Client\./g, "`ParleyClient.")
    .replace(/\/\*/g, "/&#42;") // Kotlin's comments nest.
    .replace(/\*\//g, "&#42;/");
  if (!text) return "";
  return text.includes("\n")
    ? `/**\n${text
        .split("\n")
        .map((line) => ` * ${line}`.trimEnd())
        .join("\n")}\n */\n`
    : `/** ${text} */\n`;
}

export function reader(type) {
  const head = `internal fun Decoder.read${type.name}(j: JsonElement): ${type.name} =\n`;
  if (type.kind === "enum") {
    const fallback = type.fallback ? `${type.name}.${constant(type.fallback)}` : `error("unknown ${type.name}")`;
    return head + indent(`j.string.let { wire -> ${type.name}.entries.find { it.wire == wire } } ?: ${fallback}`);
  }
  if (type.kind === "union") {
    const cases = type.variants.map((variant) => `"${variant.value}" -> read${variant.type.name}(j)\n`).join("");
    return (
      head + indent(`when (val type = j["${type.tag}"].string) {\n${indent(`${cases}else -> error("unknown ${type.name} $type")`)}\n}`)
    );
  }
  return (
    head +
    indent(
      `${type.name}(\n${indent(
        fieldsOf(type)
          .map((field) => `${field.id} = ${readField(field, "j")},\n`)
          .join(""),
      )})`,
    )
  );
}

export function writer(type) {
  const head = `internal fun Encoder.write${type.name}(v: ${type.name}): JsonObject =\n`;
  if (type.kind === "union") {
    return head + indent(`when (v) {\n${indent(type.variants.map(({ type: { name } }) => `is ${name} -> write${name}(v)\n`).join(""))}}`);
  }
  const union = types.get(type.union);
  const tag = union ? [`"${union.tag}" to json("${union.variants.find((variant) => variant.type.name === type.name).value}")`] : [];
  return head + indent(`fields(\n${indent([...tag, ...writeFields(fieldsOf(type), "v.")].map((field) => `${field},\n`).join(""))})`);
}

export function file(name, declarations) {
  const imports = [
    "io.github.parleychat.*",
    "io.github.parleychat.internal.*",
    "kotlinx.coroutines.flow.Flow",
    "kotlinx.serialization.json.JsonElement",
    "kotlinx.serialization.json.JsonObject",
    "okio.ByteString",
    "java.io.File",
    "java.time.Instant",
    "kotlin.time.Duration",
    "kotlin.time.Duration.Companion.milliseconds",
    "kotlin.time.Duration.Companion.seconds",
  ];
  const lines = imports
    .filter((path) => path !== `${name}.*`)
    .map((path) => `import ${path}`)
    .join("\n");
  const notice = "// Generated by clients/kotlin/generate from the TypeScript API. Do not edit.";
  return `${notice}\npackage ${name}\n\n${lines}\n\n${declarations.join("\n\n")}\n`;
}
