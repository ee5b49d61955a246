import { useState } from "react";
import type { ConversationId, Failure } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { EncryptionSwitch } from "../encryption/EncryptionSwitch.tsx";
import { rich, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { explain, refusals } from "../ui/Toasts.tsx";
import { searchUsers, usePeople } from "../people/user-search.ts";
import { UserIdLine } from "../people/UserIdLine.tsx";

/** NewChatDialog begins a conversation with one person, known or named. */
export function NewChatDialog({
  close,
  go,
  group,
}: {
  close: () => void;
  go: (id: ConversationId) => void;
  group: (encrypted: boolean) => void;
}) {
  const live = useLive("list");
  const [text, setText] = useState("");
  const [error, setError] = useState("");
  const [busy, setBusy] = useState(false);
  const [encrypted, setEncrypted] = useState(false);
  const named = text.trim();
  const { found, other, byName } = usePeople(live, named);

  /** create takes a text as a user ID, or else as a display name, which anyone can choose. It returns null if that is ambiguous. */
  async function create(user: string) {
    try {
      return await live.client.createDirect(user, { encrypted });
    } catch (e) {
      const people = (e as Failure).code === "unknown_user" && user === named ? await searchUsers(live.client, user) : [];
      if (people.length === 0) throw e;
      return people.length === 1 ? live.client.createDirect(people[0]!.user, { encrypted }) : null;
    }
  }

  async function begin(user: string) {
    if (busy) return;
    setBusy(true);
    setError("");
    try {
      const conversation = await create(user);
      if (conversation) return go(conversation.id);
      setError(t("Several users have this name. Choose one from the list."));
    } catch (e) {
      setError(explain(e as Failure, { ...refusals().create, unknown_user: t("No user named “{name}”.", { name: user }) }));
    }
    setBusy(false);
  }

  const byId = other && (
    <button className="option" disabled={busy} onClick={() => begin(named)}>
      <Avatar id={named} name={named} size="medium" />
      <span className="one-line">
        {rich("Message {name}", {
          name: (
            <b>
              <bdi>{named}</bdi>
            </b>
          ),
        })}
      </span>
    </button>
  );
  return (
    <Dialog title={t("New conversation")} close={close} tall flush>
      <form
        className="dialog-search"
        onSubmit={(e) => {
          e.preventDefault();
          if (other) void begin(named);
          else if (found[0]) void begin(found[0].user);
        }}
      >
        <input
          className="input"
          data-first
          placeholder={t("Name")}
          aria-label={t("Recipient")}
          autoComplete="off"
          autoCapitalize="none"
          spellCheck="false"
          dir="auto"
          value={text}
          onChange={(e) => {
            setText(e.currentTarget.value);
            setError("");
          }}
        />
        <p className="error-text" role="alert">
          {error}
        </p>
      </form>
      <EncryptionSwitch on={encrypted} set={setEncrypted} />
      <button className="option accent" onClick={() => group(encrypted)}>
        <Icon name="people" />
        <span>{t("New group")}</span>
      </button>
      {!byName && byId}
      <ul>
        {found.map((p) => (
          <li key={p.user}>
            <button className="option" disabled={busy} onClick={() => begin(p.user)}>
              <Avatar id={p.user} name={p.name} picture={p.picture} size="medium" />
              <span className="one-line">
                <bdi>{p.name}</bdi>
                <UserIdLine person={p} />
              </span>
            </button>
          </li>
        ))}
      </ul>
      {byName && byId}
    </Dialog>
  );
}
