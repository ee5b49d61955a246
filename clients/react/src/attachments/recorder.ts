import type { Prepared } from "../uploads/prepare.ts";
import { repairMp4 } from "./repair-mp4.ts";

/** In order of preference: every phone plays AAC in MP4. */
const types = ["audio/mp4;codecs=mp4a.40.2", "audio/mp4", "audio/webm;codecs=opus", "audio/ogg;codecs=opus"];
const extensions: Record<string, string> = { "audio/mp4": ".m4a", "audio/webm": ".webm", "audio/ogg": ".ogg" };
const secondsMax = 15 * 60;
const sampleEvery = 50; // milliseconds
const bars = 48;

/**
 * record records the microphone until `stop` aborts, the microphone is lost, or 15 minutes have passed.
 * It calls `progress` with the seconds so far and the latest levels, from 0 to 255.
 */
export async function record(stop: AbortSignal, progress: (seconds: number, levels: number[]) => void): Promise<Prepared> {
  const stream = await navigator.mediaDevices.getUserMedia({ audio: true });
  const audio = new AudioContext();
  let timer: number | undefined;
  try {
    stop.throwIfAborted();
    const analyser = new AnalyserNode(audio, { fftSize: 4096 });
    audio.createMediaStreamSource(stream).connect(analyser);
    const mimeType = types.find((type) => MediaRecorder.isTypeSupported(type)) ?? "";
    const recorder = new MediaRecorder(stream, { mimeType, audioBitsPerSecond: 48_000 });
    const chunks: Blob[] = [];
    recorder.ondataavailable = (e) => chunks.push(e.data);
    const stopped = new Promise((resolve) => {
      recorder.onstop = resolve;
    });
    recorder.start();
    const start = performance.now();
    let end: number | undefined; // finishing the file takes time, which is no part of the recording
    stop.addEventListener("abort", () => {
      end = performance.now();
      recorder.stop();
    });

    const seconds = () => ((end ?? performance.now()) - start) / 1000;
    const samples = new Float32Array(analyser.fftSize);
    const peaks: number[] = [];
    timer = window.setInterval(() => {
      analyser.getFloatTimeDomainData(samples);
      peaks.push(
        Math.min(
          1,
          samples.reduce((peak, sample) => Math.max(peak, Math.abs(sample)), 0),
        ),
      );
      progress(
        seconds(),
        peaks.slice(-bars).map((peak) => Math.round(Math.sqrt(peak) * 255)),
      );
      if (seconds() >= secondsMax) recorder.stop();
    }, sampleEvery);
    await stopped;

    const type = (chunks[0]?.type || mimeType).split(";")[0]!;
    const blob = new Blob(type === "audio/mp4" ? repairMp4(await new Blob(chunks).arrayBuffer()) : chunks, { type });
    if (blob.size === 0) throw new RangeError("the recording is empty");
    const name = `Voice message${extensions[type] ?? ""}`;
    return {
      blob,
      about: { kind: "audio", name, type, size: blob.size, duration: Math.round(seconds() * 10) / 10, waveform: waveformOf(peaks) },
    };
  } finally {
    clearInterval(timer);
    for (const track of stream.getTracks()) track.stop();
    void audio.close();
  }
}

/** waveformOf reduces the peaks to a fixed number of bars. It scales them up, but leaves silence flat. */
function waveformOf(peaks: readonly number[]): number[] {
  const step = peaks.length / bars;
  const all = Array.from({ length: bars }, (_, i) => Math.max(0, ...peaks.slice(Math.floor(i * step), Math.ceil((i + 1) * step))));
  const loudest = Math.max(0.05, ...all);
  return all.map((peak) => Math.round((peak / loudest) * 255));
}
