// Lists the public declarations in Kotlin or Swift source, one on each line, without a compiler. Both SDKs
// mark every one `public`, and spell out its type. A line has no layout, bodies or default values:
//
//   ParleyClient: suspend fun logOut(force: Boolean = _)

const keywords =
  "class|interface|object|struct|enum|protocol|actor|extension|fun|func|init|constructor|subscript|val|var|let|typealias|case";
const declaration = new RegExp(`^((?:[@\\w.]+(?:\\(\\w+\\))? )*?)(${keywords})\\b(?! (?:class|interface|func|var)\\b) ?(.*)$`);
const typeKeywords = new Set(["class", "interface", "object", "struct", "enum", "protocol", "actor"]);

/** Modifiers that a caller does not notice. */
const unnoticed = /\b(public|override|final|indirect|convenience|(private|internal)\(set\)) |@(inlinable|Suppress\S*) /g;

/** Splits source into tokens, without comments and the contents of strings. */
function tokensOf(source) {
  const inner = String.raw`(?:[^(){}"]|"(?:[^"\\]|\\.)*"|\([^()]*\)|\{[^{}]*\})*`; // of an interpolation
  const string = String.raw`"""[^]*?"""|"(?:\\\(${inner}\)|\$\{${inner}\}|\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])'`;
  const token = new RegExp(String.raw`//.*|/\*[^]*?\*/|${string}|->|[^]`, "g");
  return source.match(token).flatMap((t) => (/^\/[/*]/.test(t) ? [] : /^["']./.test(t) ? ['""'] : [t]));
}

/** Reads the statements up to the brace that closes the block. Each has a head, and a body if a block follows it. */
function statementsOf(tokens) {
  const statements = [];
  let [head, depth] = ["", 0];
  const end = (body) => {
    const text = head
      .replace(/\s+/g, " ")
      .replace(/([([<]) /g, "$1")
      .replace(/,? ?([)\]])/g, "$1")
      .trim();
    if (text) statements.push({ head: text, body });
    else if (body && statements.length > 0) statements.at(-1).body ??= body;
    head = "";
  };
  for (let next = tokens.next(); !next.done && (next.value !== "}" || depth > 0); next = tokens.next()) {
    const token = next.value;
    if (depth === 0 && token === "{") end(statementsOf(tokens));
    else if (depth === 0 && (token === ";" || (token === "\n" && !/([,:]|->|^\s*@\w+)\s*$/.test(head)))) end();
    else if (depth === 0 && token === "->" && head.trim() === "" && statements.length > 0) head = `${statements.pop().head} ->`;
    else {
      head += token;
      if ("([{".includes(token)) depth++;
      if (")]}".includes(token)) depth--;
    }
  }
  end();
  return statements;
}

/** Splits text at a character outside brackets. */
export function split(text, separator) {
  const parts = [""];
  let depth = 0;
  for (const token of text.match(/->|[^]/g) ?? []) {
    if (")]}>".includes(token)) depth--;
    if (token === separator && depth === 0) parts.push("");
    else parts[parts.length - 1] += token;
    if ("([{<".includes(token)) depth++;
  }
  return parts.map((part) => part.trim());
}

/** Takes a signature apart at its first parentheses. Returns undefined if it has none. */
export function signatureOf(text) {
  const [before] = split(text, "(");
  const rest = text.slice(text.indexOf("(", before.length) + 1);
  if (before.length >= text.trim().length) return undefined;
  let [end, depth] = [0, 1];
  for (; depth > 0 && end < rest.length; end++) depth += { "(": 1, ")": -1 }[rest[end]] ?? 0;
  return { before, parameters: split(rest.slice(0, end - 1), ",").filter(Boolean), after: rest.slice(end) };
}

/** Drops what is not part of the API: the default value, Swift's inner name, and Kotlin's modifiers of a property. */
function parameterOf(text) {
  const [declared, ...value] = split(text, "=");
  const plain = declared.replace(/^(\w+ )*va[lr] /, "").replace(/^(?!vararg )(\w+) \w+:/, "$1:");
  return value.length > 0 ? `${plain} = _` : plain;
}

function callable(text) {
  const { before, parameters, after } = signatureOf(text);
  return `${before}(${parameters.map(parameterOf).join(", ")})${split(after, "=")[0]
    .replace(/^: Unit$/, "")
    .replace(/^\w|^-/, " $&")}`;
}

const isPublic = (modifiers) => /\b(public|open|override) /.test(modifiers) && !/\b(private|internal|protected) /.test(modifiers);

/** A Kotlin class declares its constructor and some properties in its head. */
function typeLines(scope, modifiers, keyword, rest, body) {
  const [own, ...inherited] = split(rest, ":");
  const name = /^\w*/.exec(own)[0] || "Companion";
  const inside = scope ? `${scope}.${name}` : name;
  const lines = [`${inside}: ${modifiers.replace(unnoticed, "")}${keyword}${/^\w*(<.*?>)?/.exec(own)[1] ?? ""}`];
  lines.push(...supertypes(inside, inherited));
  const primary = signatureOf(own);
  if (primary && !/\b(private|internal) constructor/.test(own) && !/\b(enum|sealed) /.test(modifiers)) {
    lines.push(`${inside}: ${callable(own.replace(primary.before, "constructor"))}`);
  }
  const properties = (primary?.parameters ?? []).map((head) => ({ head }));
  const entries = modifiers.includes("enum ") ? split(body?.[0]?.head ?? "", ",").filter(Boolean) : [];
  lines.push(...entries.map((entry) => `${inside}: case ${/^\w+/.exec(entry)[0]}`));
  return [...lines, ...linesOf([...properties, ...(body ?? [])], inside, keyword === "protocol")];
}

function supertypes(name, inherited) {
  const names = inherited.length > 0 ? split(inherited.join(":").replace(/ where .*/, ""), ",") : [];
  return names.map((supertype) => `${name}: is ${supertype.replace(/\(.*/, "")}`);
}

/** `open` is true where members are public without saying so. */
function linesOf(statements, scope, open) {
  return statements.flatMap(({ head, body }) => {
    const [, modifiers, keyword, rest] = declaration.exec(head) ?? [];
    if (keyword === undefined) return [];
    const line = (text) => `${scope || "global"}: ${modifiers.replace(unnoticed, "")}${text}`;
    if (keyword === "extension") {
      const [name, ...inherited] = split(rest, ":");
      return [...supertypes(name, inherited), ...linesOf(body ?? [], name, isPublic(modifiers))];
    }
    if (keyword === "case") return split(rest, ",").map((one) => line(`case ${split(one, "=")[0]}`));
    if (!isPublic(open ? `public ${modifiers}` : modifiers)) return [];
    if (typeKeywords.has(keyword)) return typeLines(scope, modifiers, keyword, rest, body);
    if (keyword === "typealias") return [line(`typealias ${rest}`)];
    if (!["val", "var", "let"].includes(keyword)) return [line(callable(`${keyword}${/^[(?]/.test(rest) ? "" : " "}${rest}`))];
    const property = split(rest, "=")[0].replace(/ get\(\)$/, "");
    const settable =
      keyword === "var" && !modifiers.includes("(set)") && (!body || body.some((s) => /\b(set|didSet|willSet)\b/.test(s.head)));
    return [line(`get ${property}`), ...(settable ? [line(`set ${property}`)] : [])];
  });
}

/** Returns the sorted declarations of a module, given the text of its files. */
export function declarationsOf(sources) {
  const statements = sources.flatMap((source) => statementsOf(tokensOf(`${source}\n`).values()));
  // An extension can name a type or a protocol that is not public.
  const hidden = statements.flatMap(({ head }) => {
    const [, modifiers, keyword, rest] = declaration.exec(head) ?? [];
    return typeKeywords.has(keyword) && !isPublic(modifiers) ? [/^\w+/.exec(rest)[0]] : [];
  });
  const visible = (line) => !hidden.includes(/^\w*/.exec(line)[0]) && !hidden.includes(/: is (\w+)$/.exec(line)?.[1]);
  return [...new Set(linesOf(statements, "", false))].filter(visible).sort();
}
