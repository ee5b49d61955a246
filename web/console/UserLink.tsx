import { link } from "./route.ts";

export function UserLink({ name }: { name: string }) {
  return name ? (
    <a href={link("users", { id: name })}>
      <bdi>{name}</bdi>
    </a>
  ) : (
    <span class="soft">Erased user</span>
  );
}
