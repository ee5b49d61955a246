// Timelines as streams. The native side moves them by their conversation, so it needs no handles.
import type { Client } from "../client.js";
import { References } from "../references.js";
import type { Timeline } from "../timeline-api.js";
import type { AdaptedApi } from "./native-api.js";
import { snapshots } from "./streams.js";

export function timelineMethods(client: Client): Pick<AdaptedApi, "timeline" | "loadOlder" | "loadNewer" | "jumpTo"> {
  const ids = new References(client);
  const open = new Map<Timeline, string>();

  async function move(reference: string, load: (timeline: Timeline) => Promise<void>): Promise<void> {
    const id = await ids.resolve(reference);
    await Promise.all([...open].filter(([, conversation]) => conversation === id).map(([timeline]) => load(timeline)));
  }

  return {
    async *timeline(reference, around) {
      const id = await ids.resolve(reference);
      const timeline = client.timeline(id, { around });
      open.set(timeline, id);
      try {
        const listen = (changed: () => void) => [timeline.subscribe(changed)];
        yield* snapshots(client, this.signal, listen, () => timeline.state);
      } finally {
        open.delete(timeline);
        timeline.close();
      }
    },
    loadOlder: (id) => move(id, (timeline) => timeline.loadOlder()),
    loadNewer: (id) => move(id, (timeline) => timeline.loadNewer()),
    jumpTo: (id, seq) => move(id, (timeline) => timeline.jumpTo(seq)),
  };
}
