import { useRef } from "react";
import { t } from "../base/i18n.ts";
import { portrait } from "../uploads/prepare.ts";

interface Props {
  disabled?: boolean;
  removable: boolean;
  /** Receives the cropped picture and its preview, or null and "" for none. */
  change: (photo: Blob | null, preview: string) => void;
  fail: (text: string) => void;
}

/** PictureChoice has the buttons that choose or remove the picture of a profile or a group. */
export function PictureChoice({ disabled, removable, change, fail }: Props) {
  const chooser = useRef<HTMLInputElement>(null);

  async function choose(input: HTMLInputElement) {
    const file = input.files?.[0];
    input.value = "";
    if (!file) return;
    const made = await portrait(file).catch(() => null);
    if (made) change(made.blob, made.preview);
    else fail(t("This file is not a picture that your browser can read."));
  }

  return (
    <div>
      <button className="button plain small" type="button" disabled={disabled} onClick={() => chooser.current!.click()}>
        {t("Upload picture")}
      </button>
      {removable && (
        <button className="button plain small" type="button" onClick={() => change(null, "")}>
          {t("Remove picture")}
        </button>
      )}
      <input
        ref={chooser}
        type="file"
        accept="image/*"
        hidden
        aria-label={t("Picture")}
        disabled={disabled}
        onChange={(e) => choose(e.currentTarget)}
      />
    </div>
  );
}
