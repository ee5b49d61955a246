// Writes the Swift types and methods from the API model. With --check, it only fails if the files are stale.
import { readFileSync, writeFileSync } from "node:fs";
import { model } from "../../js/generate/model.mjs";
import * as names from "./names.mjs";

const keywords = new Set([
  "internal",
  "protocol",
  "import",
  "default",
  "in",
  "for",
  "is",
  "as",
  "repeat",
  "operator",
  "private",
  "public",
  "static",
]);
const spelled = (name) => name.replace(/Id$/, "ID").replace(/_(.)/g, (_, c) => c.toUpperCase());
const identifier = (name) => (keywords.has(name) ? `\`${name}\`` : spelled(name));
const indent = (lines) => lines.map((line) => line && "  " + line);
const block = (head, lines) => [head + " {", ...indent(lines), "}"];
const spaced = (blocks) => blocks.filter((lines) => lines.length > 0).flatMap((lines, i) => (i > 0 ? ["", ...lines] : lines));
const types = new Map(model.types.map((type) => [type.name, type]));
const methods = model.methods.filter((method) => !method.manual && !names.omittedMethods.has(method.wire));

/** Returns `open`, the items and `close` on one line if that is short, and else one item a line. */
function list(open, items, close) {
  const line = open + items.join(", ") + close;
  return line.length <= 110 ? [line] : [open, ...indent(items.map((item, i) => item + (i < items.length - 1 ? "," : ""))), close];
}

/** Returns a doc comment, with the names in it as Swift spells them. */
function comment(text) {
  const swift = (text ?? "").replace(/`([a-z]+(?:_[a-z]+)+)`/g, (_, code) => `\`${code.replace(/_(.)/g, (__, c) => c.toUpperCase())}\``);
  return [
    ...swift
      .replace(/\s+/g, " ")
      .trim()
      .matchAll(/\S.{0,109}(?= |$)/g),
  ].map(([line]) => "/// " + line);
}

function typeName(type) {
  const simple = {
    string: "String",
    bool: "Bool",
    int: "Int",
    long: "Int",
    uint64: "UInt64",
    date: "Date",
    bytes: "Data",
    json: "Metadata",
    duration: "TimeInterval",
    file: "URL",
  };
  return type.kind === "list" ? `[${typeName(type.of)}]` : (simple[type.kind] ?? names.replaced[type.name] ?? type.name);
}

/** Returns a field or parameter of `owner` with its Swift type, and the value that it has when it is absent. */
function slot(owner, field, input) {
  const type = input && names.files.has(field.name) ? { kind: "file" } : field.type;
  const plain = field.optional && !owner.endsWith("Change") && !names.staysOptional.has(`${owner}.${field.name}`);
  const absent = (plain && { bool: "false", list: "[]" }[type.kind]) || (field.optional ? "nil" : undefined);
  return { ...field, type, absent, swift: typeName(type) + (absent === "nil" ? "?" : "") };
}

const fieldsOf = (struct, input) =>
  struct.fields.filter((f) => !names.omittedFields.has(`${struct.name}.${f.name}`)).map((f) => slot(struct.name, f, input));
const declaration = (s) => `${s.swift}${s.absent ? " = " + s.absent : ""}`;

/** The expression that reads a slot from a `Wire`. */
function read(s, wire) {
  if (s.type.kind === "json") return `${wire}.metadata()`;
  if (s.type.kind === "file") return `${wire}.${s.absent ? "optionalFile" : "file"}()`;
  if (s.type.unit === "ms") return `${wire}.read(Double${s.absent ? "?.self).map { $0 / 1000 }" : ".self) / 1000"}`;
  return s.absent && s.absent !== "nil" ? `${wire}.read(or: ${s.absent})` : `${wire}.read(${s.swift}.self)`;
}

/** The expression that makes a `Wire` of a slot's value. */
function write(s, value) {
  if (s.type.of?.kind === "struct") return `Wire.array(try ${value}.map { Wire.fields(try $0.fields()) })`;
  const helper = { json: "metadata", file: "path", duration: s.type.unit === "ms" ? "milliseconds" : "seconds" }[s.type.kind];
  return helper ? `${helper === "path" ? "try " : ""}Wire.${helper}(${value})` : `${value}.wire`;
}

const entries = (fields) => fields.map((f) => `"${f.name}": ${write(f, identifier(f.name))}`);

function enumOf({ name, doc, values, fallback }) {
  const cases = values.flatMap((v) => [...comment(v.doc), `case ${identifier(v.name)}${v.name === v.value ? "" : ` = "${v.value}"`}`]);
  const other = fallback ? `self = Self(rawValue: try wire.read()) ?? .${values.find((v) => v.value === fallback).name}` : undefined;
  return spaced([
    [...comment(doc), ...block(`public enum ${name}: String, Sendable`, cases)],
    block(`extension ${name}: WireReadable, WireWritable`, [
      ...block(
        "package init(wire: Wire) throws",
        other ? [other] : ["guard let value = Self(rawValue: try wire.read()) else { throw unexpected(Self.self) }", "self = value"],
      ),
      "package var wire: Wire { .string(rawValue) }",
    ]),
  ]);
}

function unionOf({ name, doc, tag, variants }) {
  const variantType = (v) => v.type.name ?? v.type;
  const cases = variants.flatMap((v) => [...comment(types.get(variantType(v)).doc), `case ${identifier(v.name)}(${variantType(v)})`]);
  return spaced([
    [...comment(doc), ...block(`public enum ${name}: Sendable, Hashable`, cases)],
    block(
      `extension ${name}: WireReadable`,
      block("package init(wire: Wire) throws", [
        `switch try wire["${tag}"].read(String.self) {`,
        ...variants.map((v) => `case "${v.value}": self = .${v.name}(try wire.read())`),
        "default: throw unexpected(Self.self)",
        "}",
      ]),
    ),
  ]);
}

function structOf(struct) {
  const { name, doc, input, output, internal } = struct;
  const fields = fieldsOf(struct, !output);
  const writable = input && (output || names.nested.has(name));
  const access = internal ? "" : "public ";
  const properties = fields.flatMap((f) => [...comment(f.doc), `${access}${output ? "let" : "var"} ${identifier(f.name)}: ${f.swift}`]);
  const initializer = output
    ? []
    : [
        "/// Makes a value. What is left out has its default.",
        ...list(
          "public init(",
          fields.map((f) => `${identifier(f.name)}: ${declaration(f)}`),
          ") {",
        ),
        ...indent(fields.map((f) => `self.${spelled(f.name)} = ${identifier(f.name)}`)),
        "}",
      ];
  const reader = fields.map((f) => `self.${spelled(f.name)} = ${f.type.kind === "json" ? "" : "try "}${read(f, `wire["${f.name}"]`)}`);
  const protocols = ["Sendable", ...(internal ? [] : ["Hashable"]), ...(names.identifiable.has(name) ? ["Identifiable"] : [])];
  return spaced([
    [...comment(doc), ...block(`${access}struct ${name}: ${protocols.join(", ")}`, spaced([properties, initializer]))],
    block(`extension ${name}: WireReadable`, block(`${internal ? "" : "package "}init(wire: Wire) throws`, reader)),
    writable ? block(`extension ${name}: WireWritable`, block("package var wire: Wire", list(".fields([", entries(fields), "])"))) : [],
    input && !writable ? block(`extension ${name}`, block("func fields() throws -> [String: Wire]", list("[", entries(fields), "]"))) : [],
  ]);
}

/** Returns a method's Swift name and its parameters in Swift's order. `source` is where the actor finds each. */
function signatureOf(method) {
  const own = method.params.map((p, i) => ({ ...slot(method.wire, p, true), source: `args[${i}]` }));
  const plain = own.filter((p) => !p.spread);
  const [, name, given] = /^(\w+)\((.*)\)$/.exec(
    names.signatures[method.wire] ?? `${method.name}(${plain.map((p, i) => (i ? "" : "_ ") + p.name).join(", ")})`,
  );
  const labelled = given
    .split(", ")
    .filter(Boolean)
    .map((text) => {
      const [label, own = label] = text.split(" ");
      return { ...plain.find((p) => p.name === own), label: spelled(label) };
    });
  if (labelled.length !== plain.length || labelled.some((p) => !p.type))
    throw new Error(`${method.wire}: its signature in names.mjs does not match the model`);
  const spread = own
    .filter((p) => p.spread)
    .flatMap((p) =>
      fieldsOf(types.get(p.type.name), true).map((f) => ({ ...f, label: spelled(f.name), source: `${p.source}["${f.name}"]` })),
    );
  return { name, own, parameters: [...labelled, ...spread] };
}

function methodOf(method) {
  const { name, own, parameters } = signatureOf(method);
  const local = (p) => ({ id: "conversation", ids: "conversations", path: "file" })[p.name] ?? identifier(p.name);
  const declared = parameters.map((p) => `${p.label === local(p).replaceAll("`", "") ? "" : p.label + " "}${local(p)}: ${declaration(p)}`);
  const documented = parameters.filter((p) => p.doc).flatMap((p) => comment(`- Parameter ${local(p)}: ${p.doc}`));
  const options = own
    .filter((p) => p.spread)
    .flatMap((p) => list(`let ${p.name}Fields: [String: Wire] = [`, entries(fieldsOf(types.get(p.type.name), true)), "]"));
  const args = own.map((p) => (p.spread ? `.fields(${p.name}Fields)` : write(p, local(p))));
  const result = method.result && (names.results[method.wire] ?? typeName(method.result)) + (method.resultOptional ? "?" : "");
  const doc = [...comment(method.doc), ...(documented.length > 0 ? ["///", ...documented] : [])];
  if (method.stream) {
    const stream = args.length > 0 ? `AsyncThrowingStream<${result}, any Error>` : `AsyncStream<${result}>`;
    return [
      ...doc,
      ...block(`public func ${name}(${declared.join(", ")}) -> ${stream}`, [
        `engine.stream("${method.wire}"${args.length > 0 ? `, [${args.join(", ")}]` : ""})`,
      ]),
    ];
  }
  const isStatic = method.static && !names.onClient.has(method.wire);
  const committing = names.committing.has(method.wire);
  if (method.progress) declared.push(`progress: (@Sendable (${typeName(method.progress)}) -> Void)? = nil`);
  declared.push("isolation: isolated (any Actor)? = #isolation");
  const call = [
    `"${method.wire}"`,
    "arguments",
    ...(committing || isStatic ? ["cancellable: false"] : []),
    ...(method.progress ? ["progress: reporter(progress)"] : []),
    "isolation: isolation",
  ];
  return [
    ...doc,
    ...(committing || method.wire === "block" || method.wire === "setProfile" || method.wire === "repairDirectory"
      ? ["@discardableResult"]
      : []),
    ...list(`public ${isStatic ? "static " : ""}func ${name}(`, declared, `) async throws${result ? " -> " + result : ""} {`),
    ...indent([
      ...(committing ? ["try Task.checkCancellation()"] : []),
      ...options,
      ...list("let arguments: [Wire] = [", args, "]"),
      ...list(
        `${result ? "return " : "_ = "}try await ${isStatic ? "Engine()" : "engine"}.call(`,
        [...call, `as: ${result ?? "Wire"}.self`],
        ")",
      ),
    ]),
    "}",
  ];
}

/** The actor's call of a public method. */
function actionOf(method) {
  const { name, parameters } = signatureOf(method);
  const target =
    method.static && !names.onClient.has(method.wire) ? "ParleyClient" : "request.client()" + (method.group ? "." + method.group : "");
  const args = parameters.map((p) => (p.label === "_" ? "" : p.label + ": ") + read(p, "request." + p.source));
  return block(`actions["${method.wire}"] =`, ["request in", ...list(`try await ${target}.${name}(`, args, ")")]);
}

/** Returns the names of the types that the methods and the hand-written code need. */
function usedTypes() {
  const used = new Set();
  const visit = (type) => {
    const found = types.get(type?.name ?? type);
    if (type?.of) visit(type.of);
    if (!found || used.has(found.name)) return;
    used.add(found.name);
    for (const part of found.variants ?? (found.fields ? fieldsOf(found, false) : [])) visit(part.type);
  };
  for (const method of model.methods.filter((m) => !names.omittedMethods.has(m.wire))) {
    for (const type of [method.result, method.progress, ...method.params.map((p) => p.type)]) visit(type);
  }
  for (const name of ["ClientState", "FailureReason"]) visit(name);
  return used;
}

const used = usedTypes();
const emitted = model.types.filter((t) => used.has(t.name) && !t.spread && !names.replaced[t.name]);
const owners = Object.entries({ "": "ParleyClient", ...names.groups });
const files = {
  "Sources/Parley/Generated/Types.swift": [
    "import Foundation",
    "",
    ...spaced(emitted.map((t) => ({ enum: enumOf, union: unionOf, struct: structOf })[t.kind](t))),
  ],
  "Sources/Parley/Generated/Methods.swift": [
    "import Foundation",
    "",
    ...spaced(
      owners.map(([group, owner]) => block(`extension ${owner}`, spaced(methods.filter((m) => (m.group ?? "") === group).map(methodOf)))),
    ),
  ],
  "Tests/Actor/GeneratedActions.swift": [
    "import Foundation",
    "import Parley",
    "",
    ...block("@MainActor func addGeneratedActions(to actions: inout [String: Action])", methods.filter((m) => !m.stream).flatMap(actionOf)),
  ],
};

for (const [name, lines] of Object.entries(files)) {
  const path = new URL("../" + name, import.meta.url);
  const text = ["// swift-format-ignore-file", "// Code generated by clients/swift/generate/main.mjs. DO NOT EDIT.", "", ...lines, ""].join(
    "\n",
  );
  if (!process.argv.includes("--check")) {
    writeFileSync(path, text);
  } else if (readFileSync(path, "utf8") !== text) {
    console.error(`clients/swift/${name} is stale; run: make swift-generate`);
    process.exitCode = 1;
  }
}
