// Fails if a TypeScript package breaks a program written against the declarations of the latest release.
//
//   node tools/js/sdk-compat.mjs [PACKAGE...]    js, react, react-native or server/node; by default all
//
// Plain assignability cannot decide this, because it rejects additions such as a new event
// or error code. So the two sets of types are walked side by side.
import { existsSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import ts from "typescript";
import { baselineOf, fromRoot, release, report } from "./baselines.mjs";

const packages = ["js", "react", "react-native", "server/node"];
const selected = process.argv.length > 2 ? process.argv.slice(2) : packages;
const manifestOf = (dir) => JSON.parse(readFileSync(join(dir, "package.json"), "utf8"));

/** The source files of a package's entry points, by the name that a program imports. One without declarations has none. */
function entryPoints(name) {
  const dir = fromRoot(`clients/${name}`);
  const manifest = manifestOf(dir);
  return Object.entries(manifest.exports).map(([path, { types }]) => {
    const source = types && join(dir, types.replace(/^\.\/dist(\/types)?/, "src").replace(/\.d\.ts$/, ".ts"));
    return [join(manifest.name, path), [source, `${source}x`].filter((file) => source && existsSync(file))];
  });
}

const sources = Object.fromEntries(packages.flatMap(entryPoints));

const entries = selected.flatMap((name) => {
  if (!packages.includes(name)) throw new Error(`unknown package "${name}"; the packages are ${packages.join(", ")}`);
  const path = baselineOf(`${name.replace("/", "-")}-sdk`);
  return Object.entries(manifestOf(path).exports).map(([subpath, { types }]) => {
    const imported = join(manifestOf(fromRoot(`clients/${name}`)).name, subpath);
    const title = `${imported} ${release}`;
    // An entry point without exports, such as mls.wasm or a style sheet, only has to exist.
    if (!types || subpath.endsWith(".css")) return { title, removed: !sources[imported], files: [] };
    const current = sources[imported]?.[0];
    return { title, removed: !current, files: current ? [join(path, relative("dist", types)), current] : [] };
  });
});

// A released package is checked against the current versions of the packages that it imports.
const options = {
  target: ts.ScriptTarget.ES2022,
  module: ts.ModuleKind.ESNext,
  moduleResolution: ts.ModuleResolutionKind.Bundler,
  jsx: ts.JsxEmit.ReactJSX,
  lib: ["lib.es2023.d.ts", "lib.dom.d.ts"],
  types: [],
  strict: true,
  paths: {
    ...sources,
    react: [fromRoot("clients/react/node_modules/@types/react/index.d.ts")],
    "react/*": [fromRoot("clients/react/node_modules/@types/react/*.d.ts")],
    "react-native": [fromRoot("clients/react-native/node_modules/react-native/types/index.d.ts")],
    "expo-*": [fromRoot("clients/react-native/node_modules/expo-*")],
  },
};
const host = { ...ts.createCompilerHost(options), jsDocParsingMode: ts.JSDocParsingMode.ParseNone };
const program = ts.createProgram({ rootNames: entries.flatMap((entry) => entry.files), options, host });
const checker = program.getTypeChecker();

// A type flows out of the SDK, like a result, or into it, like an argument.
const [out, into] = ["out", "in"];
const reversed = (flow) => (flow === out ? into : out);

const show = (type) => checker.typeToString(type);
const typeOf = (symbol) => checker.getTypeOfSymbol(symbol);
const isOptional = (symbol) => (symbol.flags & ts.SymbolFlags.Optional) !== 0;
const hasModifier = (node, flags) => node !== undefined && (ts.getCombinedModifierFlags(node) & flags) !== 0;
const isHidden = (node) => hasModifier(node, ts.ModifierFlags.NonPublicAccessibilityModifier);
const isReadonly = (symbol) => hasModifier(symbol.valueDeclaration, ts.ModifierFlags.Readonly);
const isObject = (type) => (type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)) !== 0;
const isStandard = (symbol) => symbol?.declarations?.some((d) => program.isSourceFileDefaultLibrary(d.getSourceFile())) ?? false;
const isContainer = (type) => checker.isTupleType(type) || (type.objectFlags & ts.ObjectFlags.Mapped ? false : isStandard(type.symbol));
const containerOf = (type) => (checker.isTupleType(type) ? `${type.target.readonly} ${type.target.elementFlags}` : type.target);
const constraintOf = (type) => type.getConstraint() ?? checker.getUnknownType();
const alternatives = (type) => (type.isUnion() ? type.types : [type]);
// The name of a member whose key is a unique symbol ends with a number that differs between two declarations.
const byName = (symbols) => new Map(symbols.map((symbol) => [symbol.name.replace(/@\d+$/, ""), symbol]));
const isPublic = (symbol) => !symbol.name.startsWith("#") && !isHidden(symbol.valueDeclaration);
const members = (type) => byName(checker.getPropertiesOfType(type).filter(isPublic));

// Pairs that are compatible or still being compared, which ends the walk of a recursive type.
const accepted = new Set();

/** Lists how `now` breaks users of `old`. */
function breaks(where, old, now, flow) {
  const pair = `${old.id} ${now.id} ${flow}`;
  if (old === now || accepted.has(pair)) return [];
  accepted.add(pair);
  const found = compare(where, old, now, flow);
  if (found.length > 0) accepted.delete(pair);
  return found;
}

function compare(where, old, now, flow) {
  const changed = () => [`${where}: changed from ${show(old)} to ${show(now)}`];
  if (old.isUnion() || now.isUnion()) return unionBreaks(where, old, now, flow);
  if (!isObject(old) || !isObject(now)) {
    if (old.isTypeParameter() && now.isTypeParameter()) return breaks(where, constraintOf(old), constraintOf(now), reversed(flow));
    const widened = flow === into && checker.isTypeAssignableTo(old, now);
    return widened || show(old) === show(now) ? [] : changed();
  }
  if (isContainer(old) || isContainer(now)) {
    // Promise, Array, Date and the like
    if (old.target === undefined || containerOf(old) !== containerOf(now)) return changed();
    return checker.getTypeArguments(old).flatMap((argument, i) => breaks(where, argument, checker.getTypeArguments(now)[i], flow));
  }
  return [...memberBreaks(where, old, now, flow), ...signatureBreaks(where, old, now, flow)];
}

function unionBreaks(where, old, now, flow) {
  const found = alternatives(old).flatMap((a) => {
    const candidates = alternatives(now).map((b) => breaks(where, a, b, flow));
    if (candidates.some((c) => c.length === 0)) return [];
    const objects = candidates.filter((_, i) => isObject(a) && isObject(alternatives(now)[i]));
    return objects.length === 1 ? objects[0] : [`${where}: no longer includes ${show(a)}`];
  });
  // A result may gain a variant of a kind that it has, such as an error code, but not another kind, such as undefined.
  const kind = (type) => (isObject(type) ? "object" : show(checker.getBaseTypeOfLiteralType(type)));
  const kinds = new Set(alternatives(old).map(kind));
  const added = flow === out ? alternatives(now).filter((b) => !kinds.has(kind(b))) : [];
  return [...found, ...added.map((b) => `${where}: may now be ${show(b)}`)];
}

function memberBreaks(where, old, now, flow) {
  const [was, is, found] = [members(old), members(now), []];
  for (const [name, a] of was) {
    const b = is.get(name);
    if (b === undefined) found.push(`${where}.${name}: removed`);
    else if (flow === out && isReadonly(b) && !isReadonly(a)) found.push(`${where}.${name}: is now readonly`);
    else found.push(...breaks(`${where}.${name}`, typeOf(a), typeOf(b), flow));
  }
  // Only the SDK can make an instance of a class with private members, so its new members demand nothing of a caller.
  const callerMakesIt = flow === into && checker.getPropertiesOfType(old).every(isPublic);
  for (const [name, b] of callerMakesIt ? is : []) {
    if (!isOptional(b) && (!was.has(name) || isOptional(was.get(name)))) found.push(`${where}.${name}: is now required`);
  }
  return found;
}

function signatureBreaks(where, old, now, flow) {
  return [ts.SignatureKind.Call, ts.SignatureKind.Construct].flatMap((kind) => {
    const signatures = (type) => checker.getSignaturesOfType(type, kind).filter((s) => !isHidden(s.declaration));
    return signatures(old).flatMap((a) => {
      const overloads = signatures(now).map((b) => callBreaks(where, a, b, flow));
      return overloads.find((found) => found.length === 0) ?? overloads[0] ?? [`${where}: is no longer callable`];
    });
  });
}

function callBreaks(where, old, now, flow) {
  const isRequired = (p) => !checker.isOptionalParameter(p.valueDeclaration) && !p.valueDeclaration.dotDotDotToken;
  const required = (signature) => signature.parameters.filter(isRequired).length;
  if (flow === out && required(now) > required(old)) return [`${where}: needs ${required(now)} arguments, was ${required(old)}`];
  const found = old.parameters.flatMap((p, i) =>
    i < now.parameters.length
      ? breaks(`${where}(${p.name})`, checker.getParameterType(old, i), checker.getParameterType(now, i), reversed(flow))
      : [`${where}(${p.name}): removed`],
  );
  return [...found, ...breaks(`${where}()`, old.getReturnType(), now.getReturnType(), flow)];
}

/** The exports of an entry file. A class is both a value and a type. */
function exportsOf(entry) {
  const source = program.getSourceFile(entry);
  if (source === undefined) throw new Error(`cannot read ${entry}`);
  const module = checker.getSymbolAtLocation(source);
  const values = [...members(typeOf(module))].map(([name, symbol]) => [name, typeOf(symbol)]);
  const types = checker
    .getExportsOfModule(module)
    .map((symbol) => [symbol.name, symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol])
    .filter(([, symbol]) => symbol.flags & ts.SymbolFlags.Type)
    .map(([name, symbol]) => [`type ${name}`, checker.getDeclaredTypeOfSymbol(symbol)]);
  return new Map([...values, ...types]);
}

function entryBreaks(files) {
  if (files.length === 0) return [];
  const [released, current] = files.map(exportsOf);
  return [...released].flatMap(([name, type]) =>
    current.has(name) ? breaks(name, type, current.get(name), out) : [`${name}: no longer exported`],
  );
}

for (const { title, removed, files } of entries) {
  const found = removed ? ["the entry point was removed"] : entryBreaks(files);
  // One change shows in every place that uses the type. Print it once, with the shortest path.
  const unique = new Map(found.sort((a, b) => b.length - a.length).map((line) => [line.replace(/^[^:]*\./, ""), line]));
  report(title, [...unique.values()].sort());
}
