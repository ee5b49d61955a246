// The system message for a change of a channel's controls does not say what changed. The device finds out by comparing states.
import { isRoom, type Client, type Conversation, type Item, type Message } from "@parleychat/client";
import { intervalText } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { isAdmin, may } from "../base/may.ts";

type Change = readonly [before: Conversation, after: Conversation];

const changesMax = 100;
/** The changes that each client has seen since it was opened, oldest first. */
const seen = new WeakMap<Client, Change[]>();

/** Records the changes of channels' controls, until the returned function is called. */
export function watchControls(client: Client): () => void {
  const channels = new Map(client.conversations().flatMap((c) => (c.kind === "channel" ? [[c.id, c] as const] : [])));
  const changes: Change[] = [];
  seen.set(client, changes);
  return client.on("conversation", ({ id }) => {
    const [before, after] = [channels.get(id), client.conversation(id)];
    if (after?.kind !== "channel") return;
    channels.set(id, after);
    if (!before || JSON.stringify(before.controls) === JSON.stringify(after.controls)) return;
    if (changes.push([before, after]) > changesMax) changes.shift();
  });
}

/** Returns a sentence for each part of a change that concerns the user. */
function sentences([before, after]: Change): unknown[] {
  const { slowMode, maxLength, joinedBefore, public: open } = after.controls ?? {};
  const changed = (name: "slowMode" | "maxLength" | "joinedBefore" | "public") =>
    Number(before.controls?.[name] ?? 0) !== Number(after.controls?.[name] ?? 0);
  const staff = isAdmin(after);
  const writes = staff || may.write(after);
  return [
    isRoom(before) !== isRoom(after) && (isRoom(after) ? t("Followers can write now.") : t("Only admins can send messages.")),
    changed("joinedBefore") &&
      (staff || may.write(before) !== writes) &&
      (joinedBefore ? t("Newcomers can’t write for now.") : t("Newcomers can write again.")),
    changed("slowMode") &&
      writes &&
      (slowMode ? t("Slow mode was set to {span}.", { span: intervalText(slowMode) }) : t("Slow mode was turned off.")),
    changed("maxLength") &&
      writes &&
      (maxLength ? t("The character limit was set to {number}.", { number: maxLength }) : t("The character limit was removed.")),
    changed("public") && staff && (open ? t("Anyone can join now.") : t("Joining needs an invitation now.")),
  ];
}

/** Reports whether an item is the system message for a change of a channel's controls. */
export const changesControls = (c: Conversation, item: Item | null | undefined): boolean =>
  c.kind === "channel" && item?.type === "message" && item.event?.type === "policy";

/**
 * Puts what changed into the event's `title` of each such message, and leaves out those that do not concern the user.
 * Staff also get those that the device cannot explain. `to` is the last sequence that the items cover.
 */
export function withControlsExplained<I extends Item>(client: Client, c: Conversation, items: readonly I[], to: number): readonly I[] {
  if (c.kind !== "channel") return items;
  const changes = seen.get(client)?.filter(([, after]) => after.id === c.id) ?? [];
  let next = to + 1;
  const explain = (item: I): I[] => {
    if (item.type !== "message" || !changesControls(c, item)) return [item];
    const m = item as Message;
    // The state with a change arrives after its message was stored, so it belongs to the last such message that it covers.
    const own = changes.filter(([, { last }]) => last >= m.seq && last < next);
    const title = own.flatMap(sentences).filter(Boolean).join(" ");
    next = m.seq;
    return title || isAdmin(c) ? [{ ...item, event: { ...m.event!, title } }] : [];
  };
  return [...items].reverse().flatMap(explain).reverse();
}
