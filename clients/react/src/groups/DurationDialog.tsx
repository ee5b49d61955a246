import { intervalText } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { Dialog } from "../ui/Dialog.tsx";

interface Props {
  title: string;
  text: string;
  /** In seconds. 0 is shown as "Off". */
  choices: readonly number[];
  choose: (seconds: number) => void;
  close: () => void;
}

/** DurationDialog asks for one of a few durations. */
export function DurationDialog({ title, text, choices, choose, close }: Props) {
  return (
    <Dialog title={title} close={close}>
      <p className="lead">{text}</p>
      <div>
        {choices.map((seconds) => (
          <button
            key={seconds}
            className="option"
            onClick={() => {
              close();
              choose(seconds);
            }}
          >
            {seconds ? intervalText(seconds) : t("Off")}
          </button>
        ))}
      </div>
    </Dialog>
  );
}
