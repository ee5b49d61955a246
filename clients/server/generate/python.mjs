// Writes the Python package's types and async methods, and derives the blocking client from the async one.
import { readFileSync } from "node:fs";
import { banner, operations, parameterKind, records, wrap } from "./api.mjs";

const scalars = { integer: "int", number: "float", boolean: "bool", object: "dict[str, Any]", any: "Any" };
const identifier = (name) => (["as", "from", "in", "for", "with"].includes(name) ? `${name}_` : name.replaceAll("-", "_"));
const indent = (lines) => lines.map((line) => `    ${line}`);

function spell(type, prefix = "") {
  if (type.kind === "record") return prefix + type.name;
  if (type.kind === "enum") return `Literal${JSON.stringify(type.values)}`;
  if (type.kind === "list") return `list[${spell(type.of, prefix)}]`;
  if (type.kind === "map") return `dict[str, ${spell(type.of, prefix)}]`;
  return scalars[type.kind] ?? "str";
}

function declaration([name, fields]) {
  const hasKeyword = fields.some((f) => identifier(f.name) !== f.name);
  const lines = fields.flatMap((f) => {
    const value = spell(f.type) + (name === "EventData" && f.name === "metadata" ? " | None" : "");
    const type = f.required ? value : `NotRequired[${value}]`;
    return [...wrap(f.doc).map((line) => `# ${line}`), hasKeyword ? `"${f.name}": ${type},` : `${f.name}: ${type}`];
  });
  const body = indent(lines).join("\n");
  return hasKeyword ? `${name} = TypedDict("${name}", {\n${body}\n})` : `class ${name}(TypedDict):\n${body}`;
}

const filters = operations.flatMap((op) => records.get(op.query?.name) ?? []).filter((f) => parameterKind(f).startsWith("filter"));

function parameter(f) {
  const type = f.type.kind === "time" ? "datetime | str" : spell(f.type, "t.");
  return `${identifier(f.name)}: ${type}${f.required ? "" : ` | None = ${filters.includes(f) ? "OMITTED" : "None"}`}`;
}

function methods(op) {
  const name = identifier(op.name);
  const parts = ["body", "query"].filter((part) => op[part]).map((part) => [part, records.get(op[part].name)]);
  const named = parts.flatMap(([, fields]) => fields);
  const path = op.segments.length ? `path("${op.path}", ${op.segments.map(({ name }) => `${name}=${name}`)})` : `"${op.path}"`;
  const call = [`"${op.id}"`, `"${op.method}"`, path];
  call.push(`"${op.repeat}"`, ...parts.map(([part, fields]) => `${part}={${fields.map((f) => `"${f.name}": ${identifier(f.name)}`)}}`));
  const special = (records.get(op.query?.name) ?? []).filter((f) => parameterKind(f) !== "other");
  if (special.length > 0) call.push(`kinds={${special.map((f) => `"${f.name}": "${parameterKind(f)}"`)}}`);
  if (op.repeat === "keyed") {
    named.push({ name: "idempotency_key", type: { kind: "string" } });
    call.push("key=idempotency_key");
  }
  const parameters = ["self", ...op.segments.map(parameter), ...(named.length ? ["*"] : []), ...named.map(parameter)];
  const result = op.result ? spell(op.result, "t.") : "None";
  const about = named.filter((f) => f.doc).flatMap((f) => wrap(`:param ${identifier(f.name)}: ${f.doc}`));
  const doc = `"""${[...wrap(op.doc), ...(about.length ? ["", ...about, ""] : [])].join("\n")}"""`.split("\n");
  const send = `await self._call(Call(${call}))`;
  const one = [`async def ${name}(${parameters}) -> ${result}:`, ...indent([...doc, op.result ? `return cast(${result}, ${send})` : send])];
  if (!op.paging) return one;
  const next = { cursor: "by_cursor", range: "by_range", item: `after_last("${op.paging.items}")` }[op.paging.by];
  return [
    ...one,
    `def ${name}_pages(${parameters}) -> AsyncIterator[${result}]:`,
    `    """Yield every page of ${name}."""`,
    ...(op.paging.by === "range" ? ["    after = 0 if after is None else after"] : []),
    `    return self._pages(Call(${call}), _pages.${next})`,
  ];
}

const asyncOperations = `from collections.abc import AsyncIterator
from datetime import datetime
from typing import Any, Literal, cast

from .. import _pages
from .. import types as t
from .._call import Call, path
from .._values import OMITTED
from .transport import AsyncTransport

class AsyncOperations(AsyncTransport):
    """One method for each admin operation."""

${indent(operations.flatMap(methods)).join("\n")}
`;

const blocking = (source) =>
  source
    .replace("from anyio import fail_after, sleep", "from contextlib import nullcontext as fail_after\nfrom time import sleep")
    .replace(/\b(async |await |Async(?=[A-Z]))/g, "")
    .replace(/\b(__)?a(enter__|exit__|close\b|iter_bytes\b)/g, "$1$2");

const directory = "python/src/parley_server";
const handwritten = (name) => readFileSync(new URL(`../${directory}/_async/${name}`, import.meta.url), "utf8");
const isArguments = (name) => operations.some((op) => op.body?.name === name || op.query?.name === name);
const declarations = [...records].filter(([name]) => !isArguments(name)).map(declaration);

const files = {
  "types.py": `"""The objects of the REST API, and events."""

from typing import Any, Literal, NotRequired, TypedDict

${declarations.join("\n\n")}\n`,
  "_async/operations.py": asyncOperations,
  "_blocking/operations.py": blocking(asyncOperations),
  "_blocking/transport.py": blocking(handwritten("transport.py")),
  "_blocking/__init__.py": blocking(handwritten("__init__.py")),
};

export default Object.fromEntries(Object.entries(files).map(([name, text]) => [`${directory}/${name}`, `# ${banner}\n${text}`]));
