import type { Message } from "@parleychat/client";
import { attachedOf, thumbnailOf } from "../uploads/attached.ts";
import { hueOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive, type Live } from "../state/live.ts";
import { summary } from "./summary.ts";

/** Quote is the message that another one answers, in two lines: undefined while it is being
 * read, null when it can not be shown. */
export function Quote({ message: m, live }: { message: Message | null | undefined; live: Live }) {
  useLive("people"); // also changes when the Markdown parser has loaded
  if (!m) return <span className="quote"><span className="quote-text"><span className="one-line">{m === null ? t("Original message unavailable") : "\u00a0"}</span></span></span>;
  const preview = !live.hides(m) && thumbnailOf(attachedOf(m).files[0]);
  return (
    <span className={`quote hue-${hueOf(m.from)}`}>
      <span className="quote-text">
        {!live.nameless(m) && <bdi className="from one-line">{live.name(m.from)}</bdi>}
        <span className="one-line" dir="auto">{summary(m, live)}</span>
      </span>
      {preview && <img src={preview} alt="" />}
    </span>
  );
}
