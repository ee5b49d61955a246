import type { Device } from "../api.js";
import { invalidResponse, noEncryption, ParleyError, reasonOf } from "../errors.js";
import { deviceView } from "../views.js";
import { fromHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import type * as wire from "../wire/schema.js";
import { onlineWait, type Asker } from "./ask.js";
import { now, pause } from "./clock.js";
import type { Core } from "./core.js";
import type { DeviceCalls, Layer, LayerCalls } from "./layer.js";

/** How long a logout waits until the marks are confirmed. */
const logOutMarksWait = 3_000;

type Needs = Pick<
  Core,
  | "askAgain"
  | "changes"
  | "conversations"
  | "files"
  | "gate"
  | "hurried"
  | "marks"
  | "nudge"
  | "o"
  | "online"
  | "outbox"
  | "preferences"
  | "session"
  | "usable"
  | "writer"
>;

/** The calls for the user's devices: their keys, their push addresses, and logging out. */
export function deviceCalls(core: Needs, asker: Asker) {
  async function account(name: keyof DeviceCalls, call: string, argument: string): Promise<unknown> {
    return callLayer((layer) => layer.devices[name](call, argument));
  }

  /** Calls the encryption layer. Its errors are of its own bundle's classes. */
  async function callLayer(call: (layer: Layer) => Promise<unknown>, id?: string): Promise<unknown> {
    const { gate, o } = core;
    core.usable();
    if (!o.encryption) throw noEncryption();
    if (id && !gate.pins.has(id)) throw new ParleyError("bad_request", `conversation ${id} is not encrypted`);
    try {
      return await call(await gate.load());
    } catch (e) {
      const { code, retryAfter, reason, group } = e as ParleyError;
      throw new ParleyError(retryAfter === undefined ? "unavailable" : code, reasonOf(e), { cause: e, reason, group });
    }
  }

  /**
   * Waits for a moment until the server has confirmed all marks, because no later session will resend them. The moment starts
   * once there is a session. Without one it fails as the withdrawal would.
   */
  async function confirmMarks(force: boolean): Promise<void> {
    for (let end = Infinity; now() < end;) {
      const offline = !core.session?.open;
      if (offline) core.marks.reset();
      for (const v of core.conversations.values()) core.marks.due(v);
      if (offline && (force || !core.marks.waiting)) return;
      const s = await core.online(onlineWait);
      end = Math.min(end, now() + logOutMarksWait);
      core.marks.send(s, true);
      if (!core.marks.waiting && s.acknowledging === 0) return;
      await pause(20);
    }
  }

  return {
    account,

    async devices(): Promise<Device[]> {
      const m = await asker.ask({ devices: {} }, true);
      return (m.devices?.devices ?? []).map(deviceView);
    },

    async revoke(device: string): Promise<void> {
      await asker.ask({ revokeDevice: { device: fromHex(device) } }, true);
    },

    async setPush(setPush: Init<wire.SetPush>): Promise<void> {
      await asker.ask({ setPush }, true);
    },

    async pushSettings(): Promise<wire.PushSettings> {
      const { pushSettings } = await asker.ask({ push: {} }, true);
      if (!pushSettings) throw invalidResponse();
      return pushSettings;
    },

    /** Connects or checks the connection at once, because the network is back or the page is visible. */
    nudge(networkChanged?: boolean): void {
      if (networkChanged) {
        core.hurried = !core.session;
        core.askAgain();
        core.writer.retry();
      }
      core.nudge();
      core.session?.probe();
    },

    async encryption(name: keyof LayerCalls, id: string, ...args: unknown[]): Promise<unknown> {
      if ((name === "openFile" || name === "fileKeys") && !core.gate.pins.has(id)) return undefined;
      return callLayer((layer) => (layer.calls[name] as (...args: unknown[]) => Promise<unknown>)(id, ...args), id);
    },

    /** Does everything of a logout that needs the server. */
    async logOut(force: boolean): Promise<void> {
      const unsent = (...statuses: string[]) =>
        [...core.outbox.drafts.values()].filter((d) => statuses.includes(d.r.status)).length + core.changes.size + Number(core.files.busy);
      if (force && !core.session) return;
      for (
        const end = now() + onlineWait;
        now() < end && (unsent("queued") > 0 || core.preferences.queued || core.gate.layer?.reporting);
      ) {
        core.usable();
        await pause(20);
      }
      const count = unsent("queued", "failed");
      if (count > 0 && !force) {
        throw new ParleyError("unavailable", `drafts that are not sent: ${count}; send or discard them, or force the logout`, {
          reason: "unsent",
        });
      }
      await confirmMarks(force);
      // A server without attachments stores no backup, and one may refuse device lists.
      const tolerate = (e: ParleyError) =>
        force || e.code === "unsupported" || (e.code === "bad_request" && !e.reason) ? undefined : Promise.reject(e);
      try {
        if (core.o.encryption) await account("leave", "logout", force ? "force" : "").catch(tolerate);
        await asker.ask({ withdrawDevice: {} }, true).catch((e: unknown) => (force ? undefined : Promise.reject(e)));
      } catch (e) {
        await account("stay", "logout", "").catch(() => {});
        throw e;
      }
    },
  };
}
