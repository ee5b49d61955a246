import type { Conversation } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { seenTime } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { useFeatures } from "../state/features.ts";

/** AboutPerson heads the details of a direct conversation. */
export function AboutPerson({ conversation: c }: { conversation: Conversation }) {
  const live = useLive("people", "presence");
  const offers = useFeatures();
  const face = live.face(c);
  const presence = live.presence(face.id);
  return (
    <div className="panel-head">
      <Avatar {...face} size="huge" />
      <h3 dir="auto">{face.name}</h3>
      {offers("userIds") && face.id && face.name !== face.id && <p dir="auto">{face.id}</p>}
      {presence && !presence.hidden && <p>{presence.online ? t("online") : presence.lastSeen ? seenTime(presence.lastSeen.getTime()) : ""}</p>}
    </div>
  );
}
