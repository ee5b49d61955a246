import { useState } from "preact/hooks";
import type { Conversation } from "@parleychat/client";
import { Confirm } from "./Dialog.tsx";
import { Icon } from "./Icon.tsx";
import { useLive } from "./live.ts";
import { may } from "./may.ts";
import { attempt } from "./Toasts.tsx";
import { Verified, VerifyDialog } from "./VerifyDialog.tsx";

/** Turns encryption on from the details, and afterwards leads to the safety numbers. */
export function EncryptionChoice({ conversation: c }: { conversation: Conversation }) {
  const { client } = useLive();
  const [verifying, verify] = useState(false);
  if (!c.encrypted && !may.encrypt(c)) return null;
  return (
    <div class="section">
      {c.encrypted
        ? (
          <button class="option" onClick={() => verify(true)}>
            <Icon name="lock" /><span>End-to-end encrypted<small>Verify safety number{c.kind === "group" && "s"}</small></span>
            {c.peer && <Verified conversation={c} user={c.peer.user} />}
          </button>
        )
        : <EncryptionSwitch on={false} set={() => void attempt(client.describe(c.id, { encrypted: true }))} />}
      {verifying && <VerifyDialog conversation={c} close={() => verify(false)} />}
    </div>
  );
}

/** A switch that asks for confirmation before it turns on. Keep it outside forms, which its dialog would submit. */
export function EncryptionSwitch({ on, set }: { on: boolean; set: (on: boolean) => void }) {
  const [asking, ask] = useState(false);
  return (
    <>
      <button class="option" role="switch" aria-checked={on} disabled={!isSecureContext} onClick={() => (on ? set(false) : ask(true))}>
        <Icon name="lock" />
        <span>End-to-end encryption<small>{isSecureContext ? "Only members can read the messages" : "Needs HTTPS"}</small></span>
        <span class="toggle" />
      </button>
      {asking && (
        <Confirm
          title="Turn on end-to-end encryption?" action="Turn on" close={() => ask(false)} act={() => set(true)}
          text="This is permanent: it can’t be turned off for this conversation. Only the members’ devices will be able to read new messages and files. A device that joins later won’t get the earlier ones. Names, pictures and descriptions are not encrypted."
        />
      )}
    </>
  );
}
