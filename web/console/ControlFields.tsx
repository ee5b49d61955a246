import type { Controls, ControlsPermissions, Conversation } from "./types.ts";

/** The permissions that a conversation can override. */
export const permissions: Record<string, string> = {
  send: "Send",
  attach: "Attach files",
  react: "React",
  edit: "Edit own messages",
  delete: "Delete own messages",
  mention_everyone: "Mention everyone",
  pin: "Pin messages",
  thread: "Reply in threads",
  poll: "Create polls",
  call: "Call",
  add_members: "Add members",
  invite: "Invite",
  describe: "Change title and picture",
  set_metadata: "Change metadata",
  set_timer: "Set the timer",
  leave: "Leave",
} satisfies Record<keyof ControlsPermissions, string>;

const leastRole = (controls: Controls, permission: string) => controls.permissions?.[permission as keyof ControlsPermissions] ?? "default";

/** Returns the least roles that make sense. A channel can let its followers write, which makes it a room. */
function rolesFor(kind: Conversation["kind"], permission: string): string[] {
  const forFollowers = kind === "channel" && ["send", "attach", "edit", "delete"].includes(permission);
  if (kind === "group" || forFollowers) return ["member", "admin", "owner", "nobody"];
  if (kind === "channel") return ["mention_everyone", "thread", "call"].includes(permission) ? [] : ["admin", "owner", "nobody"];
  return ["send", "attach", "react", "edit", "delete", "pin", "thread", "poll", "call", "set_timer"].includes(permission) ? ["nobody"] : [];
}

/** The form fields for a conversation's slow mode and permissions. */
export function ControlFields({ conversation: { kind, controls = {} } }: { conversation: Conversation }) {
  return (
    <>
      <label>
        Slow mode, in seconds
        <input name="slow_mode" type="number" min={0} max={3600} defaultValue={String(controls.slow_mode ?? 0)} />
      </label>
      <label>
        Locked for members
        <select name="locked">
          <option value="">no</option>
          <option value="yes" selected={controls.locked}>
            yes
          </option>
        </select>
      </label>
      {kind === "channel" && (
        <label class="check wide">
          <input type="checkbox" name="public" defaultChecked={controls.public} />
          Public: any user can join, and read all earlier messages
        </label>
      )}
      {Object.entries(permissions).map(([name, label]) => {
        const current = leastRole(controls, name);
        const roles = [...new Set(["default", ...rolesFor(kind, name), current])];
        return (
          roles.length > 1 && (
            <label key={name}>
              {label}
              <select name={name}>
                {roles.map((role) => (
                  <option key={role} selected={role === current}>
                    {role}
                  </option>
                ))}
              </select>
            </label>
          )
        );
      })}
    </>
  );
}

/** Returns only what the form has changed, so that saving it does not undo another change. */
export function changedControls(values: FormData, before: Controls = {}): Controls {
  const slowMode = Number(values.get("slow_mode"));
  const locked = !!values.get("locked");
  const changed = Object.keys(permissions).filter((name) => values.has(name) && values.get(name) !== leastRole(before, name));
  return {
    ...(slowMode !== (before.slow_mode ?? 0) && { slow_mode: slowMode }),
    ...(locked !== !!before.locked && { locked }),
    ...(values.has("public") !== !!before.public && { public: values.has("public") }),
    permissions: Object.fromEntries(changed.map((name) => [name, String(values.get(name))])),
  };
}
