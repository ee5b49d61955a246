import { Avatar } from "./Avatar.tsx";
import { Name } from "./Name.tsx";
import { link } from "./route.ts";

export function UserLink({ user }: { user: string }) {
  if (!user) return <span class="soft">Erased user</span>;
  return (
    <a class="person" href={link("users", { id: user })} title={user}>
      <Avatar user={user} />
      <Name user={user} />
    </a>
  );
}
