// Helpers for tests about a user's devices and files.
import type { Init } from "../src/wire/codec.js";
import type * as wire from "../src/wire/schema.js";
import { Device } from "./encrypted.js";
import type { Parley } from "./parley.js";

/** Signs a device in with a token of its own, because revoking a device also revokes its token. */
export function signIn(d: Device): Promise<Device> {
  const token = d.parley.token(d.user);
  return d.online({ token: () => token });
}

export async function restart(d: Device): Promise<Device> {
  await d.c.close();
  return signIn(d);
}

export async function link(old: Device, fresh: Device): Promise<Device> {
  await old.c.encryption.link(await fresh.c.encryption.linkCode());
  await fresh.c.encryption.awaitLink();
  return fresh;
}

/** Files reads and deletes a user's files, as any session with their token can. */
export class Files {
  private constructor(readonly device: Device) {}

  static async of(parley: Parley, user: string): Promise<Files> {
    return new Files(await signIn(new Device(parley, user)));
  }

  /** Sends a request in place of one for the devices. */
  async ask(request: Init<wire.Request>): Promise<wire.ServerMessage> {
    const { device } = this;
    let id = 0;
    let reply!: wire.ServerMessage;
    device.outgoing = (q) => {
      if (q.devices) id = Object.assign(q, { devices: undefined }, request).id;
    };
    device.incoming = (m) => {
      if (id === 0 || m.replyTo !== id) return [m];
      reply = m;
      return [{ replyTo: id, devices: { devices: [] } }];
    };
    await device.c.devices();
    return reply;
  }

  async list(prefix: string): Promise<string[]> {
    return (await this.ask({ listUserFiles: { prefix, after: "" } })).userFiles!.files.map(({ name }) => name);
  }

  async delete(name: string): Promise<void> {
    await this.ask({ deleteUserFiles: { name } });
  }

  /** Returns the account key in the server's device list, and the number of devices that it has signed. */
  async deviceList(): Promise<{ key: string; count: number }> {
    const { list } = (await this.ask({ getDeviceLists: { conversation: new Uint8Array(), users: [] } })).deviceLists!.lists[0]!;
    return { key: Buffer.from(list.subarray(17, 49)).toString("hex"), count: list[89]! };
  }
}
