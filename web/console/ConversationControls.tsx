import { ActionButton } from "./ActionButton.tsx";
import { changeControls, freeze, unfreeze } from "./changes.tsx";
import { permissions } from "./ControlFields.tsx";
import { duration } from "./format.ts";
import type { Conversation } from "./types.ts";

/** A conversation's freeze, hold, slow mode and permissions. */
export function ConversationControls({ conversation: c, onChanged }: { conversation: Conversation; onChanged: () => void }) {
  const { controls = {} } = c;
  const overrides = Object.entries(controls.permissions ?? {});
  return (
    <>
      <h2>Controls</h2>
      <dl class="card">
        <dt>Status</dt>
        <dd>
          {controls.frozen ? <span class="tag warn">Frozen by {controls.frozen_by_backend ? "the backend" : "an admin"}</span> : "Open"}
        </dd>
        {controls.hold && (
          <>
            <dt>Hold</dt>
            <dd>
              <span class="tag warn">On hold</span> No message can be deleted or expire.
            </dd>
          </>
        )}
        {c.kind === "channel" && (
          <>
            <dt>Who can join</dt>
            <dd>{controls.public ? "Any user" : "Invited users"}</dd>
          </>
        )}
        <dt>Slow mode</dt>
        <dd>{controls.slow_mode ? duration(controls.slow_mode) : "Off"}</dd>
        <dt>Permissions</dt>
        <dd>
          {overrides.length === 0 ? (
            <p>Default</p>
          ) : (
            overrides.map(([name, role]) => (
              <p key={name}>
                {permissions[name] ?? name}: {role}
              </p>
            ))
          )}
          {controls.locked && <span class="tag">Locked</span>}
        </dd>
      </dl>
      <div class="buttons">
        <ActionButton action={(controls.frozen ? unfreeze : freeze)(c.id)} after={onChanged} />
        <ActionButton action={changeControls(c)} after={onChanged} />
      </div>
    </>
  );
}
