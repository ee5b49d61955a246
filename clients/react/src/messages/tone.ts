/** The least time between two tones, and how long a tab waits for another that shows the message, in milliseconds. */
const [gap, headStart] = [2_000, 150];
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
let busy = false;

/** Plays the tone for a new message, in one of the device's tabs. A tab in which the user has `seen` it keeps the others silent. */
export async function playTone(device: string, seen: boolean): Promise<void> {
  if (busy || (!seen && navigator.userActivation?.hasBeenActive === false)) return; // browsers allow no sound before a click or a key
  busy = true;
  if (!seen) await sleep(headStart);
  const play = async (granted: unknown) => {
    const audio = granted && !seen ? startTone() : undefined;
    await sleep(gap);
    void audio?.close();
  };
  try {
    await navigator.locks.request(`parley-tone ${device}`, { ifAvailable: true }, play);
  } catch {
    await play(true).catch(() => undefined); // a page without locks is its device's only tab
  }
  busy = false;
}

/** Starts two rising notes that fade out. */
function startTone(): AudioContext {
  const audio = new AudioContext();
  const note = new OscillatorNode(audio, { frequency: 784 });
  const volume = new GainNode(audio, { gain: 0.12 });
  note.frequency.setValueAtTime(1047, 0.1);
  volume.gain.setTargetAtTime(0, 0.12, 0.08);
  note.connect(volume).connect(audio.destination);
  note.start();
  return audio;
}
