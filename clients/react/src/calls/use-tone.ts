import { useEffect } from "react";

/** Each note is a start and a length in seconds, and a frequency. */
const tones = {
  ring: { volume: 0.25, notes: [0, 0.9].flatMap((at) => [659, 831, 988].map((hertz, i) => [at + i * 0.16, 0.4, hertz] as const)) },
  ringback: { volume: 0.06, notes: [[0, 1, 425] as const] },
  arrival: { volume: 0.2, notes: [[0, 0.35, 587] as const, [0.15, 0.45, 880] as const] },
};
const period = 3; // seconds

/** A looped buffer needs no timer, which a hidden tab would delay. */
function play(context: AudioContext, name: keyof typeof tones, loop = true): void {
  const rate = context.sampleRate;
  const buffer = context.createBuffer(1, period * rate, rate);
  const samples = buffer.getChannelData(0);
  const { volume, notes } = tones[name];
  for (const [start, length, hertz] of notes) {
    for (let i = 0; i < length * rate; i++) {
      const time = i / rate;
      const envelope = Math.min(time / 0.01, (length - time) / 0.3, 1);
      samples[Math.round(start * rate) + i]! += volume * envelope * Math.sin(2 * Math.PI * hertz * time);
    }
  }
  const source = new AudioBufferSourceNode(context, { buffer, loop });
  source.connect(context.destination);
  source.start();
}

/** Plays the tone that announces a participant. */
export function playArrival(): void {
  if (!globalThis.AudioContext) return;
  const context = new AudioContext();
  play(context, "arrival", false);
  setTimeout(() => void context.close(), period * 1_000);
}

/** Repeats a tone in one tab of a device: the first that the browser allows to play sound. */
export function useTone(name: keyof typeof tones | undefined, device: string): void {
  useEffect(() => {
    if (!name || !globalThis.AudioContext) return;
    const context = new AudioContext();
    const stop = new AbortController();
    const { signal } = stop;
    const stopped = new Promise((resolve) => signal.addEventListener("abort", resolve));
    const sound = () => {
      play(context, name);
      return stopped;
    };
    context
      .resume()
      .then(() => (navigator.locks ? navigator.locks.request(`parley tone ${device}`, { signal }, sound) : sound()))
      .catch(() => undefined); // it was stopped first
    return () => {
      stop.abort();
      void context.close();
    };
  }, [name, device]);
}
