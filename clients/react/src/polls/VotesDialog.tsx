import type { Message, PollOption } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { Avatar } from "../ui/Avatar.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { votesText } from "./use-poll.ts";
import { useVoters } from "./use-voters.ts";

/** VotesDialog lists who chose each option. The list takes the focus, so that the keyboard can scroll it. */
export function VotesDialog({ message, close }: { message: Message; close: () => void }) {
  return (
    <Dialog title={t("Votes")} close={close} flush>
      <div className="votes" tabIndex={0} role="group" aria-label={t("Votes")}>
        <p className="lead" dir="auto">
          {message.poll?.question}
        </p>
        {message.poll?.options.map((option, index) => (
          <Voters key={index} message={message} option={option} index={index} />
        ))}
      </div>
    </Dialog>
  );
}

function Voters({ message, option, index }: { message: Message; option: PollOption; index: number }) {
  const { people, more } = useVoters(message, option, index);
  return (
    <section>
      <h3>
        <bdi>{option.text}</bdi>
        <small>{votesText(option.count)}</small>
      </h3>
      <ul>
        {people.map(({ user, name, picture }) => (
          <li className="person" key={user}>
            <Avatar id={user} name={name} picture={picture} size="small" />
            <bdi className="one-line">{name}</bdi>
          </li>
        ))}
      </ul>
      {more && (
        <button className="button plain small" onClick={more}>
          {t("Show more")}
        </button>
      )}
    </section>
  );
}
