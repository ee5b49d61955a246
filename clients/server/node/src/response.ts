import { errorOf, ParleyError } from "./error.js";
import type { Exported, Outcomes, Problem } from "./types.gen.js";
import { warn } from "./values.js";

/** Returns the result of the operation `id`, or throws its failure, also one that has the status 200. */
export function resultOf(id: string, response: Response, text: string): unknown {
  const warning = response.headers?.get("Parley-Warning");
  if (warning) warn(warning);
  if (!response.ok) throw refusal(response, text);
  if (response.status === 204 || id === "put-file") return undefined;
  if (id === "export-user") return exportedLines(text);
  const result = parse(text);
  if (id === "send-as" || id === "import-messages") {
    const outcomes = (result as Outcomes).messages;
    const problem = outcomes.find((outcome) => outcome.problem)?.problem;
    if (problem) throw Object.assign(errorOf(problem), { outcomes });
  }
  return result;
}

function refusal({ status, headers }: Response, text: string): ParleyError {
  let error = new ParleyError("bad_response", `HTTP status ${status}: ${text.slice(0, 200)}`);
  if (headers.get("Content-Type")?.startsWith("application/problem+json")) {
    const problem = parse(text) as Problem;
    if (problem.name) error = errorOf(problem);
    else if (typeof problem.code === "string") error = new ParleyError(problem.code, problem.title); // from a file transfer
  }
  const wait = headers.get("Retry-After") ?? "0";
  const seconds = /^\d+$/.test(wait) ? Number(wait) : (Date.parse(wait) - Date.now()) / 1000;
  return Object.assign(error, { status, retryAfter: seconds > 0 ? seconds : 0 });
}

function exportedLines(text: string): Exported[] {
  const lines = text.split("\n").filter(Boolean).map(parse) as Exported[];
  const last = lines.at(-1);
  if (last?.problem) throw errorOf(last.problem);
  if (!last?.complete && !last?.cursor) throw new ParleyError("network", "the export ended early");
  return lines;
}

function parse(text: string): unknown {
  try {
    const value = JSON.parse(text);
    fillLists(value);
    return value;
  } catch (cause) {
    throw new ParleyError("bad_response", `the response is not JSON: ${text.slice(0, 200)}`, cause);
  }
}

/** Replaces the null that the server can send for an empty list. The application's own objects stay as they are. */
function fillLists(value: Record<string, unknown>): void {
  for (const [name, field] of Object.entries(value)) {
    if (["metadata", "card", "data"].includes(name)) continue;
    if (field === null) value[name] = [];
    else if (typeof field === "object") fillLists(field as Record<string, unknown>);
  }
}
