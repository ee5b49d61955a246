import type { LinkPreview } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import type { ComposerLink } from "./use-link-preview.ts";

/** Returns what the input says in place of a preview. */
export function linkStatusText({ status }: ComposerLink): string {
  if (status === "offered") return t("A preview reveals this link outside the encrypted chat.");
  return status === "loading" ? t("Loading…") : t("This link has no preview.");
}

export const linkImageUrl = ({ image }: LinkPreview): string | undefined => image && `data:image/jpeg;base64,${image}`;
