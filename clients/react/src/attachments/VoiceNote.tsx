import { useRef, useState } from "react";
import type { AttachedFile } from "../uploads/attached.ts";
import { durationOf } from "../base/format.ts";
import { formatNumber, t } from "../base/i18n.ts";
import { kept } from "../base/kept.ts";
import { Icon } from "../ui/Icon.tsx";
import "../styles/voice.css";

const speeds = [1, 1.5, 2];
const keptSpeed = () => speeds.find((speed) => String(speed) === kept.get("voice-speed")) ?? 1;

/** Where the notes that were played last have stopped, in seconds, by media ID. */
const positions = new Map<string, number>();
const positionsMax = 200;

/** Pauses every voice note and audio file. */
export function pauseAudio(): void {
  for (const audio of document.querySelectorAll<HTMLAudioElement>(".parley audio")) audio.pause();
}

/** VoiceNote plays a recording. It uses the stored duration, which recorded files often lack. */
export function VoiceNote({
  file: { waveform = [], duration = 0 },
  media = "",
  url,
  failed,
}: {
  file: AttachedFile;
  media?: string;
  url: string;
  failed?: () => void;
}) {
  const audio = useRef<HTMLAudioElement>(null);
  const [playing, setPlaying] = useState(false);
  const [at, showAt] = useState(positions.get(media) ?? 0);
  const setAt = (seconds: number) => {
    showAt(seconds);
    if (media && positions.set(media, seconds).size > positionsMax) positions.delete([...positions.keys()][0]!);
  };
  const seek = (seconds: number) => setAt((audio.current!.currentTime = seconds));
  const [speed, setSpeed] = useState(keptSpeed);
  const faster = () => {
    const next = speeds[speeds.indexOf(speed) + 1] ?? 1;
    kept.set("voice-speed", String(next));
    setSpeed(next);
    audio.current!.playbackRate = next;
  };
  const toggle = () => {
    pauseAudio();
    if (at && !audio.current!.readyState) seek(at);
    audio.current!.playbackRate = speed;
    if (!playing) audio.current!.play().catch(() => setPlaying(false));
  };
  return (
    <div className="voice">
      <button
        className="file-icon"
        aria-label={playing ? t("Pause voice message") : t("Play voice message")}
        disabled={!url}
        onClick={toggle}
      >
        <Icon name={playing ? "pause" : "play"} />
      </button>
      <span className="seek">
        <Waveform levels={waveform} played={at / duration} />
        <input
          type="range"
          aria-label={t("Position")}
          aria-valuetext={durationOf(at)}
          max={duration}
          step="any"
          value={at}
          onChange={(e) => seek(e.currentTarget.valueAsNumber)}
        />
      </span>
      <small>{durationOf(at || duration)}</small>
      <button className="speed" dir="ltr" aria-label={t("Speed: {speed}×", { speed: formatNumber(speed) })} onClick={faster}>
        {formatNumber(speed)}×
      </button>
      <audio
        ref={audio}
        preload="none"
        src={url || undefined}
        onError={() => {
          setPlaying(false);
          failed?.();
        }}
        onEnded={() => seek(0)}
        onPlay={() => setPlaying(true)}
        onPause={() => setPlaying(false)}
        onTimeUpdate={(e) => setAt(e.currentTarget.currentTime)}
      />
    </div>
  );
}

/** Waveform draws levels from 0 to 255 as bars, and colours the fraction that was played. */
export function Waveform({ levels, played }: { levels: readonly number[]; played: number }) {
  return (
    <span className="waveform" aria-hidden="true">
      {levels.map((level, i) => (
        <i key={i} className={i < played * levels.length ? "played" : ""} style={{ height: `${level / 2.55}%` }} />
      ))}
    </span>
  );
}
