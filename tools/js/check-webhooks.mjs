// Checks recorded webhook requests with independent libraries. Standard input is
// {"secrets": [...], "requests": [{"headers": {...}, "body": "..."}]}. Each secret must verify
// each request, and the events together must use all types and fields of the schema and no others.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { json } from "node:stream/consumers";
import Ajv from "ajv/dist/2020.js";
import { HTTP } from "cloudevents";
import { Webhook } from "standardwebhooks";

const schema = JSON.parse(readFileSync(new URL("../../docs/events.schema.json", import.meta.url), "utf8"));
for (const object of [schema, schema.$defs.data, schema.$defs.user, schema.$defs.policy, schema.$defs.controls, schema.$defs.call]) {
  object.additionalProperties = false;
}
const validate = new Ajv({ strictTypes: false, formats: { "date-time": (text) => !Number.isNaN(Date.parse(text)) } }).compile(schema);

const { secrets, requests } = await json(process.stdin);
const events = [];
for (const { headers, body } of requests) {
  for (const secret of secrets) {
    new Webhook(secret).verify(body, headers);
    assert.throws(() => new Webhook(secret).verify(body + " ", headers), /No matching signature/);
  }
  const batch = JSON.parse(body);
  const parsed = HTTP.toEvent({ headers, body });
  assert.deepEqual(
    parsed.map((event) => event.validate() && event.id),
    batch.map((event) => event.id),
  );
  events.push(...batch);
}
for (const event of events) {
  assert.ok(validate(event), `${JSON.stringify(event)}: ${JSON.stringify(validate.errors)}`);
}
assert.deepEqual(new Set(events.map((event) => event.type)), new Set(schema.$defs.type.enum));
assert.deepEqual(new Set(events.flatMap((event) => Object.keys(event.data))), new Set(Object.keys(schema.$defs.data.properties)));
