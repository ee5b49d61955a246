import type { Conversation, Member } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";
import { Ticks } from "../ui/Ticks.tsx";
import { useExcluded, useLacking } from "../state/use-encryption.ts";
import { peopleIn } from "../people/people.ts";

/** ReadBy says who has read a message, to whom it came, and who has not got it yet; unless
 * it is opened, only "Read by 3 of 5". A member who cannot decrypt it has not got it, and one who
 * joined after an encrypted message is left out. */
export function ReadBy({ conversation, seq, opened, live }: { conversation: Conversation; seq: number; opened: boolean; live: Live }) {
  const excluded = useExcluded(conversation, seq);
  const members = excluded && peopleIn(conversation)?.filter((m) => !excluded.includes(m.user));
  const lacking = useLacking(conversation, seq);
  if (!members || !lacking)
    return opened ? (
      <div className="read-by">
        <div>{t("Read receipts are not available.")}</div>
      </div>
    ) : null;
  const without = new Set(lacking);
  const reached = members.filter((m) => m.read >= seq || m.delivered >= seq);
  const read = reached.filter((m) => m.read >= seq && !without.has(m.user));
  if (!opened) return read.length > 0 ? <p className="read-line">{readLine(read.length, members.length)}</p> : null;
  const delivered = reached.filter((m) => m.read < seq && !without.has(m.user));
  const waiting = reached.filter((m) => without.has(m.user));
  const sent = members.filter((m) => m.delivered < seq && m.read < seq);
  return (
    <div className="read-by">
      <div>
        <People
          title={t("Read by {count} of {total}", { count: read.length, total: members.length })}
          mark="read"
          people={read}
          live={live}
        />
        <People title={t("Delivered to {count} more", { count: delivered.length })} mark="delivered" people={delivered} live={live} />
        <People title={t("Not yet readable by {count}", { count: waiting.length })} mark="sent" people={waiting} live={live} />
        <People title={t("Not yet delivered to {count}", { count: sent.length })} mark="sent" people={sent} live={live} />
      </div>
    </div>
  );
}

const readLine = (read: number, of: number): string =>
  read < of ? t("Read by {count} of {total}", { count: read, total: of }) : read === 1 ? t("Read") : t("Read by all");

function People({ title, mark, people, live }: { title: string; mark: "read" | "delivered" | "sent"; people: Member[]; live: Live }) {
  if (people.length === 0 && mark !== "read") return null;
  return (
    <>
      <h3>
        <Ticks mark={mark} />
        {title}
      </h3>
      <ul>
        {people.slice(0, 50).map((m) => {
          const p = live.person(m.user);
          return (
            <li key={m.user}>
              <Avatar id={p.user} name={p.name} picture={p.picture} size="small" />
              <bdi className="one-line">{p.name}</bdi>
            </li>
          );
        })}
      </ul>
    </>
  );
}
