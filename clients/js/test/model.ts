// Checks values against the API model, as strictly as the decoders that Kotlin and Swift generate from it.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { promisify } from "node:util";

interface Type {
  readonly kind: string;
  readonly name?: string;
  readonly of?: Type;
}

interface Field {
  readonly name: string;
  readonly type: Type;
  readonly optional: boolean;
}

export interface Model {
  readonly types: readonly {
    name: string;
    input: boolean;
    union?: string;
    fields?: Field[];
    values?: { value: string }[];
    variants?: { value: string; type: Type }[];
  }[];
  readonly methods: readonly { wire: string; params: Field[]; result?: Type; resultOptional?: true; stream?: true; progress?: Type }[];
}

export async function loadModel(): Promise<Model> {
  return JSON.parse((await promisify(execFile)(process.execPath, [process.env.PARLEY_JS + "generate/model.mjs"])).stdout) as Model;
}

/** Throws unless the value of an output is what the model declares for it. */
export function checkOutput(model: Model, op: string, wire: string, value: unknown): void {
  if (op === "state") return check(model, { kind: "struct", name: "ClientState" }, value, op);
  const method = model.methods.find((m) => m.wire === wire)!;
  const type = op === "progress" ? method.progress : op === "result" && method.stream ? undefined : method.result;
  if (type && !(method.resultOptional && op === "result" && value === undefined)) check(model, type, value, wire);
}

function check(model: Model, type: Type, value: unknown, path: string): void {
  const is = (ok: unknown) => assert.ok(ok, `${path} is not ${type.name ?? type.kind}: ${JSON.stringify(value)}`);
  const { fields, values, variants, union } = model.types.find((t) => t.name === type.name) ?? {};
  const object = value as Record<string, unknown>;
  switch (type.kind) {
    case "string":
      return is(typeof value === "string");
    case "bool":
      return is(typeof value === "boolean");
    case "uint64":
      return is(typeof value === "string" && /^\d+$/.test(value));
    case "json":
      return is(typeof value === "string" && typeof JSON.parse(value) === "object");
    case "bytes":
      return is(value instanceof Uint8Array);
    case "enum":
      return is(values!.some((v) => v.value === value));
    case "list":
      return (value as unknown[]).forEach((item) => check(model, type.of!, item, path + "[]"));
    case "union":
      return check(model, variants!.find((v) => v.value === object.type)!.type, value, path);
    case "struct":
      is(typeof value === "object" && value !== null);
      for (const f of fields!) if (!f.optional || object[f.name] !== undefined) check(model, f.type, object[f.name], `${path}.${f.name}`);
      for (const key of Object.keys(object))
        assert.ok(fields!.some((f) => f.name === key) || (union && key === "type"), `${path}.${key} is not in the model`);
      return;
    default:
      return is(Number.isSafeInteger(value));
  }
}
