import { t } from "../base/i18n.ts";
import { kept } from "../base/kept.ts";

/** What a participant can send. */
export type Source = "microphone" | "camera" | "screen";

function request(source: Source, device: ConstrainDOMString | undefined): Promise<MediaStream> {
  if (source === "screen") return navigator.mediaDevices.getDisplayMedia({ video: true });
  return navigator.mediaDevices.getUserMedia(
    source === "camera" ? { video: { deviceId: device, width: 1280, height: 720 } } : { audio: { deviceId: device } },
  );
}

function problemText(source: Source, { name }: Error): string {
  if (!navigator.mediaDevices) return t("Calls need a page that is served over HTTPS.");
  const refused = name === "NotAllowedError" || name === "SecurityError";
  const missing = name === "NotFoundError" || name === "OverconstrainedError";
  if (source === "screen") return refused ? "" : t("Your screen couldn’t be shared."); // closing the picker is a refusal
  if (source === "camera") {
    if (refused) return t("The camera is blocked. Allow it in your browser’s settings for this site.");
    return missing ? t("No camera was found, so the others can’t see you.") : t("The camera couldn’t start. Another app may be using it.");
  }
  if (refused) return t("The microphone is blocked. Allow it in your browser’s settings for this site.");
  return missing
    ? t("No microphone was found. Connect one and try again.")
    : t("The microphone couldn’t start. Another app may be using it.");
}

/** Capture owns the local tracks. They outlast a room, because a shared screen cannot be captured again without a click. */
export class Capture {
  readonly tracks = new Map<Source, MediaStreamTrack>();
  /** Why a source is off although the user wants it. */
  readonly problems = new Map<Source, string>();
  muted = false;
  /** The latest request for each source. The result of any other is stopped when it arrives. */
  private readonly requests = new Map<Source, object>();

  constructor(private readonly changed: () => void) {}

  /** Whether a source is on, or about to be. */
  wants(source: Source): boolean {
    return this.requests.has(source);
  }

  /** Turns a source on, with the device that the user has chosen, and reports whether that worked. */
  async open(source: Source): Promise<boolean> {
    this.close(source); // phones run one camera at a time
    const mine = {};
    const wanted = () => this.requests.get(source) === mine;
    this.requests.set(source, mine);
    try {
      const exact = kept.get(`call.${source}`);
      const stream = await request(source, exact ? { exact } : undefined).catch((e: Error) => {
        if (exact && e.name !== "NotAllowedError" && wanted()) return request(source, undefined);
        throw e;
      });
      const track = stream.getTracks()[0]!;
      if (wanted()) this.adopt(source, track);
      else track.stop();
    } catch (e) {
      if (!wanted()) return false;
      this.requests.delete(source);
      this.problems.set(source, problemText(source, e as Error));
    }
    this.changed();
    return wanted();
  }

  private adopt(source: Source, track: MediaStreamTrack): void {
    track.enabled = source !== "microphone" || !this.muted;
    // An unplugged headset gives way to the default microphone. No other camera starts by itself.
    track.onended = () => (source === "microphone" ? void this.open(source) : this.close(source));
    this.tracks.set(source, track);
  }

  /** Replaces the tracks that other code has stopped, which fires no event. A screen needs a new click. */
  revive(): void {
    for (const [source, track] of [...this.tracks]) {
      if (track.readyState === "live") continue;
      if (source === "screen") this.close(source);
      else void this.open(source);
    }
  }

  close(source: Source): void {
    this.tracks.get(source)?.stop();
    for (const map of [this.tracks, this.requests, this.problems]) map.delete(source);
    this.changed();
  }

  closeAll(): void {
    for (const source of ["microphone", "camera", "screen"] as const) this.close(source);
    this.muted = false;
  }

  setMuted(muted: boolean): void {
    this.muted = muted;
    const track = this.tracks.get("microphone");
    if (track) track.enabled = !muted;
    else if (!muted) void this.open("microphone");
    this.changed();
  }
}
