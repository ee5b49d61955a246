import { fieldsOf, textOf, warn, wrong } from "./values.js";

/** The query parameters of an operation. Without a `filter` or a list of `filters`, a request selects more. */
export type QueryParameters = Record<string, "filter" | "filters" | "boolean" | "time" | "other">;

function encode(name: string, value: unknown, kind?: QueryParameters[string]): string {
  if (typeof value === "boolean" && (kind === "boolean" || !kind)) return String(value);
  if (kind === "boolean" && typeof value === "object") throw wrong(name, "true or false", value);
  if (kind !== "time" || typeof value === "string") return textOf(name, value);
  const time: unknown = (value as Partial<Date>).toJSON?.();
  if (typeof time !== "string") throw wrong(name, "a Date or a string", value);
  return time;
}

/** Returns the query string of the operation `id`, with its question mark. */
export function queryString(id: string, query: object | undefined, parameters: QueryParameters = {}): string {
  const pairs = new URLSearchParams();
  for (const [name, value] of Object.entries(fieldsOf(`${id}: query`, query, Object.keys(parameters)))) {
    const kind = parameters[name];
    let values: unknown[] = value === undefined || value === null ? [] : [value];
    if (kind === "filters" && Array.isArray(value)) values = value;
    if (values.length === 0 && kind?.startsWith("filter")) {
      const advice = id === "admin-search-messages" && name === "user" ? "; use searchUserMessages" : "";
      warn(`${id}: ${name} is given without a value, so it does not limit the result${advice}`);
    }
    for (const item of values) pairs.append(name, encode(`query.${name}`, item, kind));
  }
  return String(pairs) && `?${pairs}`;
}
