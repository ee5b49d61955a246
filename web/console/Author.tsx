import { ActionButton } from "./ActionButton.tsx";
import { path } from "./api.ts";
import { ban, liftBan, reinstate, suspend } from "./changes.tsx";
import { Name } from "./Name.tsx";
import type { Bans, User } from "./types.ts";
import { useLoad, type Loaded } from "./use-load.ts";
import { UserLink } from "./UserLink.tsx";

interface Props {
  name: string;
  conversation?: string;
  bans: Loaded<Bans>;
  onBanned: () => void;
}

/** The author of a reported message. `conversation` is absent where nobody can be banned. */
export function Author({ name, conversation, bans, onBanned }: Props) {
  const user = useLoad<User>(path`/users/${name}`);
  const banned = bans.data?.users.includes(name),
    suspended = user.data?.suspended;
  const changed = () => {
    bans.reload();
    onBanned();
  };
  return (
    <li>
      <p class="byline">
        <UserLink user={name} />
        {banned && <span class="tag bad">Banned</span>}
        {suspended && <span class="tag bad">Suspended</span>}
      </p>
      <div class="buttons">
        {conversation && (
          <ActionButton action={(banned ? liftBan : ban)(conversation, name)} after={changed}>
            <Name user={name} />
          </ActionButton>
        )}
        <ActionButton action={(suspended ? reinstate : suspend)(name)} after={user.reload}>
          <Name user={name} />
        </ActionButton>
      </div>
    </li>
  );
}
