// Writes generated/: the public types and methods, their codecs, the actor's dispatcher, the core's script and the licences.
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { notices } from "../../js/notices.mjs";
import {
  constant,
  declare,
  fieldsOf,
  file,
  indent,
  kdoc,
  member,
  methods,
  read,
  reader,
  readField,
  typeName,
  types,
  write,
  writeFields,
  writer,
} from "./kotlin.mjs";

const at = (path) => new URL(path, import.meta.url);
const block = (lines) => (lines.length ? `\n${indent(lines.map((line) => `${line},\n`).join(""))}` : "");

function declaration(type) {
  const head = kdoc(type.doc) + (type.internal ? "internal" : "public");
  if (type.kind === "union") return `${head} sealed interface ${type.name}`;
  if (type.kind === "enum") {
    const values = type.values.map(({ value, doc }) => `${kdoc(doc)}${constant(value)}("${value}")`);
    return `${head} enum class ${type.name}(internal val wire: String) {${block(values)}}`;
  }
  const fields = fieldsOf(type).map((field) => `${kdoc(field.doc)}${type.internal ? "" : "public "}val ${declare(field)}`);
  return `${head} data class ${type.name}(${block(fields)})${type.union ? ` : ${type.union}` : ""}`;
}

/** These have no arguments, result or failure, and apps call them from callbacks, so they do not suspend. */
const signals = new Set(["reconnect", "resume"]);

function method({ name, wire, doc, params: given, result, resultOptional, stream, progress, manual }) {
  if (signals.has(wire)) return `${kdoc(doc)}public fun ${name}(): Unit = bridge.post("${wire}")`;
  const params = given.flatMap((param) => (param.spread ? fieldsOf(param.type) : [member(param)]));
  const declared = params.map(declare);
  const values = given
    .map(member)
    .map((param) =>
      param.spread ? `fields(${writeFields(fieldsOf(param.type), "").join(", ")})` : write(param.type, param.id, param.optional),
    );
  const args = [`"${wire}"`, `{ listOf(${values.join(", ")}) }`];
  const docs = params.filter((param) => param.doc).map((param) => `@param ${param.id} ${param.doc}`);
  if (progress) {
    declared.push(`onProgress: ((${typeName(progress)}) -> Unit)? = null`);
    args.push("onProgress", `{ ${read(progress, "it")} }`);
    docs.push("@param onProgress Runs in the caller's context. Cancelling the caller stops the transfer.");
  }
  const value = result ? typeName(result) + (resultOptional ? "?" : "") : "Unit";
  const modifiers = `${manual ? "internal" : "public"} ${stream ? "" : "suspend "}`;
  const head = `${modifiers}fun ${name}(${block(declared)}): ${stream ? `Flow<${value}>` : value}`;
  const body = `bridge.${stream ? "stream" : "call"}(${args.join(", ")}) {${result ? ` ${read(result, "it", resultOptional)} ` : ""}}`;
  return `${manual ? "" : kdoc(doc, ...docs)}${head} =\n    ${wire === "pause" ? `bridge.unlessClosed { ${body} }` : body}`;
}

function calls(doc, head, wanted) {
  return `${kdoc(doc)}${head} {\n${indent(methods.filter(wanted).map(method).join("\n\n"))}\n}`;
}

/** The actor's call of one public method. */
function dispatch({ name, wire, group, params, result, resultOptional }) {
  const args = params
    .map(member)
    .flatMap((param, i) =>
      param.spread
        ? fieldsOf(param.type).map((field) => `${field.id} = ${readField(field, `args.options(${i})`)}`)
        : [`${param.id} = ${read(param.type, `args.at(${i})`, param.optional)}`],
    );
  const call = `client.${group ? `${group}.` : ""}${name}(${args.join(", ")})`;
  return `"${wire}" -> ${result ? write(result, call, resultOptional) : `${call}.let { null }`}`;
}

/** A chain of small functions, because the compiler is very slow on one function with many suspension points. */
function dispatchers(rest, name = "dispatch") {
  const [own, others] = [rest.slice(0, 6), rest.slice(6)];
  const next = `dispatch${others.length}`;
  const cases = [...own.map(dispatch), `else -> ${others.length ? `${next}(client, method, args)` : 'error("unknown method $method")'}`];
  const head = `internal suspend fun Base64Codec.${name}(client: ParleyClient, method: String, args: JsonElement): JsonElement? =\n`;
  return [head + indent(`when (method) {\n${indent(cases.join("\n"))}\n}`), ...(others.length ? dispatchers(others, next) : [])];
}

const all = [...types.values()].filter((type) => !type.spread);
const structs = all.filter((type) => type.kind !== "enum");
const groups = [...new Set(methods.map(({ group }) => group).filter(Boolean))];
const classOf = (group) => `${group[0].toUpperCase()}${group.slice(1)}Calls`;
const isInternalStatic = (m) => m.static && m.manual;

const files = {
  "main/kotlin/Types.kt": file("io.github.parleychat", all.map(declaration)),
  "main/kotlin/Calls.kt": file("io.github.parleychat", [
    calls(
      "The calls of a [ParleyClient].",
      "public sealed class ClientCalls(internal val bridge: Bridge)",
      (m) => !m.group && !isInternalStatic(m),
    ),
    calls("The calls that need no open client.", "internal class StaticCalls(private val bridge: Bridge)", isInternalStatic),
    ...groups.map((group) =>
      calls(
        `The calls of [ParleyClient.${group}].`,
        `public class ${classOf(group)} internal constructor(private val bridge: Bridge)`,
        (m) => m.group === group,
      ),
    ),
  ]),
  "main/kotlin/Codecs.kt": file("io.github.parleychat.internal", [
    ...all.filter((type) => type.output).map(reader),
    ...structs.filter((type) => type.input).map(writer),
  ]),
  // The actor reads what the library writes, and writes what it reads.
  "test/kotlin/Dispatch.kt": file("io.github.parleychat.actor", [
    ...all.filter((type) => !type.output).map(reader),
    ...structs.filter((type) => !type.input && !type.internal).map(writer),
    ...dispatchers(methods.filter((m) => !m.manual && !m.stream)),
  ]),
  "main/resources/META-INF/parley/THIRD_PARTY_NOTICES": notices(),
};

function place(path) {
  mkdirSync(at(`../generated/${path.replace(/[^/]*$/, "")}`), { recursive: true });
  return at(`../generated/${path}`);
}

rmSync(at("../generated"), { recursive: true, force: true });
for (const [path, text] of Object.entries(files)) writeFileSync(place(path), text);
copyFileSync(at("../../../LICENSE"), place("main/resources/META-INF/parley/LICENSE"));
copyFileSync(at("../../js/dist/parley-core.js"), place("main/resources/io/github/parleychat/parley-core.js"));
