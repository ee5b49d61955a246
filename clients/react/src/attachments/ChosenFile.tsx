import { useEffect, useState } from "react";
import { sizeOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import type { Prepared } from "../uploads/prepare.ts";

/** ChosenFile is one file of the send dialog. `prepared` is a result of `usePrepared`. */
export function ChosenFile({ name, prepared, remove }: { name: string; prepared: Prepared | null | undefined; remove: () => void }) {
  const [url, setUrl] = useState("");
  useEffect(() => {
    const url = prepared?.about.kind === "image" ? URL.createObjectURL(prepared.blob) : "";
    setUrl(url);
    return () => URL.revokeObjectURL(url);
  }, [prepared]);
  return (
    <li>
      {url ? (
        <img src={url} alt={name} />
      ) : (
        <span className="file">
          <span className="file-icon">{prepared === undefined ? <span className="spinner" /> : <Icon name="file" />}</span>
          <span className="file-text">
            <bdi className="one-line">{name}</bdi>
            <small>{prepared === null ? t("Couldn’t load this file") : prepared && sizeOf(prepared.blob.size)}</small>
          </span>
        </span>
      )}
      <button type="button" className="icon-button" aria-label={t("Remove {name}", { name })} onClick={remove}>
        <Icon name="close" />
      </button>
    </li>
  );
}
