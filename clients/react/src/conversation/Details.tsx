import { useEffect, useRef, useState } from "react";
import type { Conversation, ConversationId, Member } from "@parleychat/client";
import { AboutPerson } from "../people/AboutPerson.tsx";
import { AboutGroup } from "../groups/AboutGroup.tsx";
import { ClearDialog } from "./ClearDialog.tsx";
import { detailsTitle } from "./ConversationMenu.tsx";
import { Confirm } from "../ui/Dialog.tsx";
import { EncryptionChoice } from "../encryption/EncryptionChoice.tsx";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { isAdmin, may, peerErased } from "../base/may.ts";
import { MemberRow } from "../groups/MemberRow.tsx";
import { MuteChoice } from "./MuteChoice.tsx";
import { AddMembersDialog, InvitationsDialog, PolicyDialog, ReportDialog } from "../ui/on-demand.tsx";
import { GalleryDialog } from "../attachments/GalleryDialog.tsx";
import { TimerChoice } from "./TimerChoice.tsx";
import { attempt, refusals } from "../ui/Toasts.tsx";
import { nounOf } from "../base/noun.ts";
import { peopleIn } from "../people/people.ts";
import { ControlChoices } from "./ControlChoices.tsx";
import { RoomChoices } from "../rooms/RoomChoices.tsx";
import "../styles/room.css"; // every open conversation fetches this chunk
import { useFeatures } from "../state/features.ts";
import { Part } from "../ui/parts.tsx";

export interface DetailsProps {
  id: ConversationId;
  close: () => void;
  go: (id: ConversationId) => void;
  left: () => void;
}

type Asking = "add" | "invite" | "policy" | "leave" | "block" | "report" | "gallery" | "clear";

/** Details is the third pane: who it is, who belongs, and what one may do. */
export function Details({ id, close, go, left }: DetailsProps) {
  const live = useLive(id, "list", "people", "presence", "connection");
  const c = live.client.conversation(id)!;
  const [asking, ask] = useState<Asking | null>(null);
  const [silences, setSilences] = useState(0); // only the silenced member gets a push
  const members = useMembers(c, silences);
  const many = c.kind !== "direct";
  const done = () => ask(null);
  const offers = useFeatures();

  // The pane can cover the conversation, so it takes the focus, and returns it when it closes.
  const closer = useRef<HTMLButtonElement>(null);
  const opener = useRef(document.activeElement as HTMLElement | null);
  useEffect(() => {
    closer.current?.focus({ preventScroll: true });
    return () =>
      queueMicrotask(() => {
        if (document.activeElement === document.body) opener.current?.focus({ preventScroll: true });
      });
  }, []);
  return (
    <aside className="pane details" aria-label={detailsTitle(c)}>
      <div className="bar">
        <button ref={closer} className="icon-button" aria-label={t("Close details")} onClick={close}>
          <Icon name="close" />
        </button>
        <h2 className="grow one-line">{{ direct: t("Contact"), group: t("Group"), channel: t("Channel"), chat: t("Chat") }[nounOf(c)]}</h2>
      </div>
      <div className="panel" tabIndex={0} role="region" aria-label={t("Details")}>
        <Part part="Details" conversation={c} close={close}>
          {many ? <AboutGroup conversation={c} size={c.kind === "channel" ? c.size : members.length} /> : <AboutPerson conversation={c} />}
          {!c.left && (
            <div className="section">
              <button className="option" onClick={() => ask("gallery")}>
                <Icon name="picture" />
                <span>{t("Media and files")}</span>
              </button>
            </div>
          )}
          {!c.left && <EncryptionChoice conversation={c} />}
          {!c.left && <ForMe conversation={c} />}
          {many && !c.left && (c.kind === "group" || isAdmin(c)) && (
            <div className="section">
              <h3>{c.kind === "channel" ? t("Admins") : t("Members")}</h3>
              {may.add(c) && (
                <button className="option accent" onClick={() => ask("add")}>
                  <Icon name="add" />
                  <span>{t("Add people")}</span>
                </button>
              )}
              {may.invite(c) && (
                <button className="option accent" onClick={() => ask("invite")}>
                  <Icon name="link" />
                  <span>{t("Invite via link")}</span>
                </button>
              )}
              {may.govern(c) && (
                <button className="option accent" onClick={() => ask("policy")}>
                  <Icon name="settings" />
                  <span>{t("Member permissions")}</span>
                </button>
              )}
              <ul>
                {members.map((m) => (
                  <MemberRow key={m.user} conversation={c} member={m} go={go} silenced={() => setSilences((n) => n + 1)} />
                ))}
              </ul>
            </div>
          )}
          {!c.left && (
            <div className="section">
              {may.time(c, live.lastOnline) && <TimerChoice conversation={c} />}
              <ControlChoices conversation={c} />
              {c.kind === "channel" && <RoomChoices conversation={c} />}
              {!many &&
                !peerErased(c) &&
                (c.blocked ? (
                  <button className="option" onClick={() => attempt(live.client.block(c.peer!.user, false))}>
                    <Icon name="block" />
                    <span>{t("Unblock")}</span>
                  </button>
                ) : (
                  <button className="option danger" onClick={() => ask("block")}>
                    <Icon name="block" />
                    <span>{t("Block")}</span>
                  </button>
                ))}
              {c.last > 0 && offers("deleting") && may.deleteForMe(c) && (
                <button className="option danger" onClick={() => ask("clear")}>
                  <Icon name="trash" />
                  <span>{t("Clear chat")}</span>
                </button>
              )}
              {c.last > 0 && offers("reporting") && (
                <button className="option danger" onClick={() => ask("report")}>
                  <Icon name="flag" />
                  <span>{t("Report")}</span>
                </button>
              )}
              {may.leave(c) && (
                <button className="option danger" onClick={() => ask("leave")}>
                  <Icon name="leave" />
                  <span>{c.kind === "channel" ? t("Leave channel") : c.backendOwned ? t("Leave chat") : t("Leave group")}</span>
                </button>
              )}
            </div>
          )}
        </Part>
      </div>
      {asking && <Ask what={asking} conversation={c} close={done} left={left} />}
    </aside>
  );
}

/** ForMe is how the user has the conversation in his own list. */
function ForMe({ conversation: c }: { conversation: Conversation }) {
  const { client } = useLive();
  return (
    <div className="section">
      <MuteChoice conversation={c} />
      <button className="option" role="switch" aria-checked={c.pinned} onClick={() => attempt(client.pin(c.id, !c.pinned))}>
        <Icon name="pin" />
        <span>{t("Pin")}</span>
        <span className="toggle" />
      </button>
      <button className="option" role="switch" aria-checked={c.archived} onClick={() => attempt(client.archive(c.id, !c.archived))}>
        <Icon name="archive" />
        <span>{t("Archive")}</span>
        <span className="toggle" />
      </button>
      <button className="option" onClick={() => attempt(client.markUnread(c.id, !c.markedUnread))}>
        <Icon name="envelope" />
        <span>{c.markedUnread ? t("Mark as read") : t("Mark as unread")}</span>
      </button>
    </div>
  );
}

/** Ask is what stands between a press and something that is not soon taken back. */
function Ask({ what, conversation: c, close, left }: { what: Asking; conversation: Conversation; close: () => void; left: () => void }) {
  const live = useLive();
  const { name } = live.face(c);
  switch (what) {
    case "add":
      return <AddMembersDialog conversation={c} close={close} />;
    case "invite":
      return <InvitationsDialog conversation={c} close={close} />;
    case "policy":
      return <PolicyDialog conversation={c} close={close} />;
    case "report":
      return <ReportDialog conversation={c} live={live} close={close} />;
    case "gallery":
      return <GalleryDialog conversation={c} close={close} />;
    case "clear":
      return <ClearDialog conversation={c} close={close} />;
    case "block":
      return (
        <Confirm
          title={t("Block {name}?", { name })}
          text={t("You will no longer receive messages from {name}. They won’t be notified.", { name })}
          action={t("Block")}
          close={close}
          act={() => void attempt(live.client.block(c.peer!.user, true))}
        />
      );
    case "leave":
      return (
        <Confirm
          title={c.kind === "channel" ? t("Leave channel?") : c.backendOwned ? t("Leave chat?") : t("Leave group?")}
          action={t("Leave")}
          close={close}
          text={
            c.backendOwned
              ? t("You will no longer receive messages from “{name}”.", { name })
              : c.kind === "group"
                ? t("You will no longer receive messages from “{name}”. To rejoin, a member must add you.", { name })
                : t("You will no longer receive messages from “{name}”. To rejoin, you need an invite link.", { name })
          }
          act={() =>
            attempt(live.client.leave(c.id), refusals().leave).then((done) => {
              if (done) left();
            })
          }
        />
      );
  }
}

const order = { owner: 0, admin: 1, member: 2, none: 3 };

/** useMembers are all who belong, the user himself first, then by role and name. */
function useMembers(c: Conversation, silences: number): readonly Member[] {
  const live = useLive(c.id);
  const [all, setAll] = useState<readonly Member[]>([]);
  const online = live.client.connection.status === "online";
  useEffect(() => {
    if (c.kind === "direct" || c.left) return;
    let over = false;
    live.client.members(c.id).then(
      (m) => {
        if (!over) setAll(m);
      },
      () => undefined,
    );
    return () => {
      over = true;
    };
  }, [live, c.id, c.left, c.version, online, silences]);
  const me = live.client.user;
  return [...peopleIn(c, all)!].sort(
    (a, b) =>
      Number(b.user === me) - Number(a.user === me) || order[a.role] - order[b.role] || (a.name || a.user).localeCompare(b.name || b.user),
  );
}
