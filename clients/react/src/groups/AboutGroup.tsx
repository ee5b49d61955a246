import { useEffect, useState } from "react";
import type { Conversation } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { sizeText } from "../base/format.ts";
import { GroupTitle } from "./GroupTitle.tsx";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { may } from "../base/may.ts";
import { DescribeDialog } from "../ui/on-demand.tsx";
import { Text } from "../text/Text.tsx";

/** AboutGroup heads the details of a group or channel: picture, title, description. */
export function AboutGroup({ conversation: c, size }: { conversation: Conversation; size: number }) {
  const live = useLive();
  const [description, setDescription] = useState("");
  const [asking, ask] = useState(false);
  const online = live.client.connection.status === "online";
  useEffect(() => {
    if (c.left || !online) return;
    let over = false;
    live.client.description(c.id).then((d) => { if (!over) setDescription(d); }, () => undefined);
    return () => { over = true; };
  }, [live, c.id, c.left, c.version, online]);
  return (
    <div className="panel-head">
      <Avatar {...live.face(c)} size="huge" />
      <GroupTitle conversation={c} may={may.describe(c)} />
      <p>{size > 0 ? sizeText(c.kind, size) : "\u00a0"}</p>
      {description && <div className="description"><Text text={description} /></div>}
      {may.describe(c) && <button className="button plain small" onClick={() => ask(true)}>{description ? t("Edit picture and description") : t("Add picture and description")}</button>}
      {asking && <DescribeDialog conversation={c} description={description} close={() => ask(false)} />}
    </div>
  );
}
