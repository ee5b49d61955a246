// Timelines as streams. The native side moves them by their conversation and thread, so it needs no handles.
import type { Client } from "../client.js";
import { References } from "../references.js";
import type { Timeline } from "../timeline-api.js";
import type { AdaptedApi } from "./native-api.js";
import { snapshots } from "./streams.js";

export function timelineMethods(client: Client): Pick<AdaptedApi, "timeline" | "loadOlder" | "loadNewer" | "jumpTo"> {
  const ids = new References(client);
  const open = new Map<Timeline, { id: string; thread: number | undefined }>();

  async function move(reference: string, thread: number | undefined, load: (timeline: Timeline) => Promise<void>): Promise<void> {
    const id = await ids.resolve(reference);
    await Promise.all([...open].filter(([, of]) => of.id === id && of.thread === thread).map(([timeline]) => load(timeline)));
  }

  return {
    async *timeline(reference, around, thread, collapseThreads) {
      const id = await ids.resolve(reference);
      const timeline = client.timeline(id, { around, thread, collapseThreads });
      open.set(timeline, { id, thread });
      try {
        const listen = (changed: () => void) => [timeline.subscribe(changed)];
        yield* snapshots(client, this.signal, listen, () => timeline.state);
      } finally {
        open.delete(timeline);
        timeline.close();
      }
    },
    loadOlder: (id, thread) => move(id, thread, (timeline) => timeline.loadOlder()),
    loadNewer: (id, thread) => move(id, thread, (timeline) => timeline.loadNewer()),
    jumpTo: (id, seq, thread) => move(id, thread, (timeline) => timeline.jumpTo(seq)),
  };
}
