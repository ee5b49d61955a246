// Converts controls and permissions between the wire and the API.
import type { ControlChange, Controls, Permission } from "./api.js";
import { ParleyError } from "./errors.js";
import type { ControlsRecord } from "./store.js";
import * as wire from "./wire/schema.js";

/** The names of an override's roles, by their numbers. */
const roles = ["default", "member", "admin", "owner"];

let names: Permission[] | undefined;
const permissions = (): Permission[] =>
  (names ??= wire.enums[wire.PERMISSION]!.replaceAll("PERMISSION_", "").toLowerCase().split(",") as Permission[]);

/** Returns the permissions of a bit set that this version knows. */
export const permissionsOf = (bits: number): Permission[] => permissions().filter((_, n) => bits & (1 << n));

export function controlsOf(controls: wire.Controls): ControlsRecord {
  const { followThreads, public: open, maxLength, joinedBefore, permissions: overrides, ...rest } = controls;
  // In JSON, an unknown permission is read as number 0, which cannot be overridden.
  const known = overrides.filter((o) => o.permission > 0 && permissions()[o.permission]);
  const least = known.map((o) => [permissions()[o.permission], o.nobody ? "nobody" : roles[o.role]]);
  const optional = { ...(followThreads && { followThreads }), ...(open && { public: true }) };
  const limits = { ...(maxLength > 0 && { maxLength }), ...(joinedBefore > 0 && { joinedBefore }) };
  return { ...rest, permissions: Object.fromEntries(least) as Controls["permissions"], ...optional, ...limits };
}

/** Returns the request that sets a channel's limits, if either is given. Invalid values must not become 0, which lifts a limit. */
export function limitsOf(maxLength: number | undefined, joined: Date | undefined) {
  if (maxLength === undefined && !joined) return undefined;
  const joinedBefore = joined && Math.min(Math.max(joined.getTime() * 1000, 0), Number.MAX_SAFE_INTEGER);
  if (Number.isNaN(joinedBefore)) throw new ParleyError("bad_request", "joinedBefore is an invalid date");
  if (maxLength !== undefined && maxLength !== (maxLength & 0xffff))
    throw new ParleyError("bad_request", `maxLength is ${maxLength}, must be an integer from 0 to 65535`);
  return { maxLength, joinedBefore };
}

export function overridesOf(change: ControlChange["permissions"] = {}): wire.Override[] {
  return Object.entries(change).flatMap(([name, least]) => {
    if (least === undefined) return [];
    const nobody = least === "nobody";
    const [permission, role] = [permissions().indexOf(name as Permission), nobody ? wire.ROLE_NONE : roles.indexOf(least)];
    if (permission < 0) throw new ParleyError("bad_request", `unknown permission ${name}`);
    if (role < 0) throw new ParleyError("bad_request", `invalid role ${least} for ${name}; use ${roles.join(", ")} or nobody`);
    return { permission, role, nobody };
  });
}
