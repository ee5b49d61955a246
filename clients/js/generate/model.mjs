// Exports NativeApi and its types as plain data, from which the Kotlin and Swift SDKs generate code.
// `node model.mjs` prints it. docs/internals/bridge.md says how the values cross.
//
//   model    {types, methods}
//   type     {kind: "string" | "bool" | "int" | "long" | "uint64" | "date" | "bytes" | "json"}
//            {kind: "duration", unit: "s" | "ms"}, {kind: "list", of}, {kind: "struct" | "enum" | "union", name}
//   types[]  {kind, name, doc, input, output}. `input` and `output` say in which directions it crosses.
//     struct   fields: [{name, doc, type, optional, default?}]. With `default`, absent means that value.
//              A variant of a union has `union` and no `type` field. `spread` marks one that occurs only as a spread parameter.
//              `internal` marks one that only hand-written code uses.
//     enum     values: [{value, name, doc}], and for output `fallback`, the value that stands for an unknown one.
//     union    tag, variants: [{value, name, type}]
//   methods[]  {name, wire, group?, doc, params, result?, resultOptional?, stream?, progress?, static?, manual?}
//     wire      the `method` of a call: the name, after the group and a dot if there is one
//     params    [{name, type, optional, spread?}]. `spread` marks a struct whose fields should be parameters of their own.
//     stream    true if `result` is the type of a stream's items
//     progress  the type of its progress reports
//     static    needs no open client
//     manual    each SDK wraps it by hand
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { durations, fallbacks, internal, ints, manual, names, unspread } from "./names.mjs";

const at = (path) => fileURLToPath(new URL(path, import.meta.url));
// The product builds with TypeScript 7, which has no compiler API.
const ts = createRequire(at("../../../tools/js/package.json"))("typescript");

const modules = ["embedded/native-api", "embedded/native-types", "api", "attachment-api", "call-api", "encryption-api", "host/host"];
const files = modules.map((name) => at(`../src/${name}.ts`));
const program = ts.createProgram(files, {
  target: ts.ScriptTarget.ES2022,
  module: ts.ModuleKind.NodeNext,
  lib: ["lib.es2023.d.ts", "lib.dom.d.ts"],
  types: [],
  strict: true,
});
const checker = program.getTypeChecker();
const symbols = files.flatMap((file) => checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file))));
const declared = (name) => checker.getDeclaredTypeOfSymbol(symbols.find((s) => s.name === name));
const ours = (symbol) => symbol?.declarations?.every((d) => !program.isSourceFileDefaultLibrary(d.getSourceFile()));
const comment = (symbol) => (ours(symbol) ? ts.displayPartsToString(symbol.getDocumentationComment(checker)) : "");

const javaScriptOnly =
  /\b(undefined|Promise|resolves|rejects|Uint8Array|Blob|AbortSignal|ParleyError|IndexedDB|JavaScript|tabs?)\b|Date\.now|\*\/|\/\*/;

/** Returns a comment as the documentation of `path`, on one line. */
function docOf(path, text) {
  const doc = text.replace(/\s+/g, " ").replaceAll("`Client.", "`").trim();
  if (javaScriptOnly.test(doc))
    throw new Error(`${path}: "${doc}" does not suit Kotlin and Swift; reword it, or move that part to @remarks`);
  return doc;
}

/** Returns the comments of the literals in a union's declaration, by value. The compiler attaches them to no symbol. */
function valueComments(symbol) {
  const source = symbol?.declarations[0].getText() ?? "";
  return new Map([...source.matchAll(/\/\*\*([^]*?)\*\/\s*\| "(\w+)"/g)].map(([, text, value]) => [value, text.replace(/^\s*\*/gm, "")]));
}

/** Returns the comment of a method of NativeApi, or else that of the TypeScript method with its name. */
function methodComment(symbol, name, group = "client") {
  const owner = { client: "HostClient", encryption: "DevicesApi", push: "PushApi" }[group];
  return comment(symbol) || comment(declared(owner).getProperty(name));
}

const members = (type) => (type.isUnion() ? type.types : [type]);
const nullable = (type) => members(type).some((t) => t.flags & (ts.TypeFlags.Undefined | ts.TypeFlags.Null));
const literals = (type) => (members(type).every((t) => t.isStringLiteral()) ? members(type).map((t) => t.value) : undefined);
const camel = (text) => text.replace(/_(.)/g, (_, c) => c.toUpperCase());
const capital = (text) => text[0].toUpperCase() + text.slice(1);

const types = new Map();

/** Returns the model of a type. `path` is `Struct.field`, `method.parameter` or `method`, and `flow` is "input" or "output". */
function typeOf(full, path, flow) {
  const type = checker.getNonNullableType(full);
  const own = type.aliasSymbol?.name ?? type.symbol?.name;
  const builtIn = { Date: "date", Uint8Array: "bytes", Metadata: "json", Card: "json", JsonText: "json" }[own];
  if (builtIn) return { kind: builtIn };
  if (type.flags & ts.TypeFlags.String) return { kind: "string" };
  if (type.flags & ts.TypeFlags.BooleanLike) return { kind: "bool" };
  if (type.flags & ts.TypeFlags.BigInt) return { kind: "uint64" };
  if (type.flags & ts.TypeFlags.Number) return numberOf(path);
  if (checker.isArrayType(type)) return { kind: "list", of: typeOf(checker.getTypeArguments(type)[0], path, flow) };
  if (literals(type)) return enumOf(type, path, flow);
  const name = names[path] ?? names[own] ?? (/^(__|Pick$|Omit$|Partial$)/.test(own ?? "__") ? undefined : own);
  if (!name) throw new Error(`${path}: name the type ${checker.typeToString(type)} in generate/names.mjs`);
  if (
    type.getCallSignatures().length > 0 ||
    checker.isTupleType(type) ||
    members(type).some((t) => !(t.flags & ts.TypeFlags.StructuredType))
  ) {
    throw new Error(`${path}: ${checker.typeToString(type)} cannot cross the bridge; adapt it in src/embedded/native-api.ts`);
  }
  return type.isUnion() ? unionOf(type, name, flow) : structOf(name === "Conversation" ? declared(name) : type, name, flow);
}

function numberOf(path) {
  if (path === "Connection.retryAt") return { kind: "date" };
  if (durations[path]) return { kind: "duration", unit: durations[path] };
  return { kind: ints.has(path) || ints.has(path.split(".").at(-1)) ? "int" : "long" };
}

/** Adds a named type. `fill` runs once for each direction, so that the types inside it get that direction too. */
function define(kind, name, symbol, flow, fill) {
  if (!types.has(name)) types.set(name, { kind, name, doc: docOf(name, comment(symbol)), input: false, output: false });
  const entry = types.get(name);
  if (!entry[flow]) Object.assign(entry, { [flow]: true }, fill());
  return { kind, name };
}

function enumOf(type, path, flow) {
  const wanted = literals(type);
  const same = (symbol) => String(literals(checker.getDeclaredTypeOfSymbol(symbol))?.sort()) === String(wanted.toSorted());
  const source = names[path] ?? symbols.find(same)?.name;
  if (!source) throw new Error(`${path}: name the enumeration in generate/names.mjs`);
  const symbol = symbols.find((s) => s.name === source);
  const name = names[source] ?? source;
  return define("enum", name, symbol, flow, () => {
    const values = new Set(symbol ? literals(checker.getDeclaredTypeOfSymbol(symbol)) : wanted);
    const comments = valueComments(symbol);
    if (name === "FailureCode") {
      values.add("internal");
      comments.set("internal", "A fault in the SDK. The log has the details.");
    }
    const fallback = types.get(name).output || flow === "output" ? (fallbacks[name] ?? "unknown") : undefined;
    // The compiler's order depends on what it has seen before.
    const sorted = [...new Set([...values, ...(fallback ? [fallback] : [])])].sort();
    return {
      values: sorted.map((value) => ({ value, name: camel(value), doc: docOf(`${name}.${value}`, comments.get(value) ?? "") })),
      fallback,
    };
  });
}

function structOf(type, name, flow, union) {
  return define("struct", name, type.aliasSymbol ?? type.symbol, flow, () => {
    const tagged = (p) => p.name === "type" && checker.getTypeOfSymbol(p).isStringLiteral();
    // Inherited fields come first. Then the order is that of the source, which mapped types do not keep.
    const place = (p) => p.declarations[0];
    const properties = checker.getPropertiesOfType(type).filter((p) => !tagged(p));
    const order = [...new Set(properties.map((p) => place(p).parent))].sort(
      (a, b) => (a.symbol === type.symbol) - (b.symbol === type.symbol),
    );
    properties.sort((a, b) => order.indexOf(place(a).parent) - order.indexOf(place(b).parent) || place(a).pos - place(b).pos);
    if (flow === "input") properties.sort((a, b) => nullable(checker.getTypeOfSymbol(a)) - nullable(checker.getTypeOfSymbol(b)));
    const fields = properties.map((p) => {
      const [path, source] = [`${name}.${p.name}`, checker.getTypeOfSymbol(p)];
      const field = { name: p.name, doc: docOf(path, comment(p)), type: typeOf(source, path, flow), optional: nullable(source) };
      if (names[path] && field.type.name) types.get(field.type.name).doc ||= field.doc; // an anonymous type has no comment of its own
      return flow === "output" && field.optional && field.type.kind === "bool" && path !== "Profile.hideReads"
        ? { ...field, default: false }
        : field;
    });
    return { fields, ...(union && { union }), ...(internal.has(name) && { internal: true }) };
  });
}

function unionOf(type, name, flow) {
  return define("union", name, type.aliasSymbol, flow, () => ({
    tag: "type",
    variants: type.types
      .map((variant) => {
        const { value } = checker.getTypeOfSymbol(variant.getProperty("type"));
        const struct = variant.symbol.name.startsWith("__") ? capital(camel(value)) + name : variant.symbol.name;
        const reference = structOf(variant, struct, flow, name);
        types.get(struct).union = name;
        if (name === "Event") types.get(struct).doc = docOf(struct, comment(declared("Events").getProperty(value)));
        return { value, name: camel(value), type: reference };
      })
      .sort((a, b) => (a.value < b.value ? -1 : 1)),
  }));
}

function methodOf(symbol) {
  const wire = symbol.name;
  const [name, group] = wire.split(".").reverse();
  const [signature] = checker.getTypeOfSymbol(symbol).getCallSignatures();
  const params = signature.parameters.map((p) => {
    const source = checker.getTypeOfSymbol(p);
    const type = typeOf(source, `${wire}.${p.name}`, "input");
    const optional = nullable(source) || checker.isOptionalParameter(p.valueDeclaration);
    return { name: p.name, type, optional, ...(type.kind === "struct" && !unspread.has(type.name) && { spread: true }) };
  });
  const returned = signature.getReturnType();
  const stream = returned.symbol?.name === "AsyncIterable";
  const result = stream ? checker.getTypeArguments(returned)[0] : checker.getAwaitedType(returned);
  const progress = signature.thisParameter && checker.getTypeArguments(checker.getTypeOfSymbol(signature.thisParameter))[0];
  const doc = docOf(wire, methodComment(symbol, name, group));
  if (!doc) throw new Error(`${wire}: give the method a comment`);
  return {
    name,
    wire,
    group,
    doc,
    params,
    ...(!(result.flags & ts.TypeFlags.Void) && { result: typeOf(result, wire, "output") }),
    ...(nullable(result) && { resultOptional: true }),
    ...(stream && { stream }),
    ...(progress && !(progress.flags & ts.TypeFlags.Never) && { progress: typeOf(progress, wire, "output") }),
    ...(declared("StaticApi").getProperty(wire) && { static: true }),
    ...(manual.has(wire) && { manual: true }),
  };
}

const byName = (key) => (a, b) => (a[key] < b[key] ? -1 : 1);
const methods = checker.getPropertiesOfType(declared("NativeApi")).map(methodOf).sort(byName("wire"));
for (const name of ["ClientState", "CallError"]) structOf(declared(name), name, "output");
for (const { type, spread } of methods.flatMap((m) => m.params))
  if (spread && !types.get(type.name).output) types.get(type.name).spread = true;

export const model = { types: [...types.values()].sort(byName("name")), methods };

if (process.argv[1] === fileURLToPath(import.meta.url)) console.log(JSON.stringify(model, null, 1));
