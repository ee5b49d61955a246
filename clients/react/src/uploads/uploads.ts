import { ParleyError, type Client, type ConversationId, type SendOptions, type Failure, type MediaId } from "@parleychat/client";
import { attachedBytes } from "./attached.ts";
import type { Files } from "./files.ts";
import type { Prepared } from "./prepare.ts";
import type { UploadRecord, UploadStore } from "./upload-store.ts";

/** Upload is a queued message and its progress. */
export interface Upload extends UploadRecord {
  readonly size: number; // bytes
  readonly picture: string; // an object URL of the first file
  readonly there: MediaId[]; // the files that this tab has uploaded
  readonly stop: AbortController;
  encrypted: boolean; // whether the conversation was, when the upload of `there` began
  place: "storing" | "store" | "memory";
  sent: number; // bytes
  failures: number; // temporary ones in a row
}

/** Progress is what the tab that uploads posts to the others. */
type Progress = Pick<Upload, "id" | "sent" | "failures">;

const none: readonly Upload[] = [];
const queueMax = 200;
const backoffMax = 30_000;
const temporary = new Set(["network", "overloaded", "stopping", "unavailable", "disk_full", "encrypted", "stale_epoch"]);

/**
 * Uploads is the queue in front of the SDK's outbox. It holds messages until their files are
 * uploaded, and any text written after them, so that each conversation keeps its order.
 * The tabs share it through the store, and the SDK's leader tab sends. What the store cannot
 * take is sent by the tab that has it.
 */
export class Uploads {
  private all: readonly Upload[] = [];
  private readonly removing = new Set<string>();
  private readonly running = new Set<ConversationId>();
  private readonly retries = new Map<ConversationId, ReturnType<typeof setTimeout>>();
  private readonly channel: BroadcastChannel | undefined;
  private readonly ends: (() => void)[];
  private closed = false;

  constructor(private readonly client: Client, private readonly files: Files, private readonly store: UploadStore, private readonly changed: (...topics: string[]) => void) {
    this.channel = client.durable && typeof BroadcastChannel === "function" ? new BroadcastChannel(store.name) : undefined;
    if (this.channel) this.channel.onmessage = ({ data }: MessageEvent<Progress | null>) => (data ? this.progressed(data) : void this.load());
    this.ends = [
      client.on("connection", () => this.resume()),
      client.on("leader", () => void this.load()),
      client.on("stopped", () => this.close()),
    ];
    void this.load();
  }

  close(): void {
    this.closed = true;
    for (const end of this.ends) end();
    for (const u of this.all) this.drop(u);
    this.channel?.close();
  }

  of(id: ConversationId): readonly Upload[] {
    const queue = this.all.filter((u) => u.conversation === id);
    return queue.length > 0 ? queue : none;
  }

  get count(): number {
    return this.all.length;
  }

  /** volatile reports whether a message would be lost with the page. */
  get volatile(): boolean {
    return this.all.some((u) => u.place !== "store");
  }

  /** send resolves when the message is in the outbox or in this queue. */
  async send(id: ConversationId, files: readonly Prepared[], caption: string, extras: SendOptions): Promise<void> {
    if (files.length === 0 && !this.next(id)) return void (await this.client.send(id, caption, extras));
    if (this.all.length >= queueMax) throw new ParleyError("outbox_full", `${queueMax} messages are waiting for uploads`);
    const at = Math.max(Date.now(), ...this.all.map((u) => u.at + 1));
    const record = { id: crypto.getRandomValues(new Uint32Array(4)).join("-"), conversation: id, at, files, caption, extras, error: null };
    const u = this.add(record, "storing");
    u.place = (await this.write(() => this.store.add(record))) ? "store" : "memory";
    void this.run(id);
  }

  async again(u: Upload): Promise<void> {
    await this.setError(u, null);
    this.resume();
  }

  async discard(u: Upload): Promise<void> {
    this.removing.add(u.id);
    this.drop(u);
    if (await this.write(() => this.store.remove(u.id)) || u.place === "memory") this.removing.delete(u.id);
    this.resume();
  }

  /** load applies what earlier pages and other tabs have stored. */
  private async load(): Promise<void> {
    if (!this.client.durable) return; // each tab is a device of its own
    const stored = this.all.filter((u) => u.place === "store");
    const records = await this.store.all().catch(() => null);
    if (!records || this.closed) return;
    for (const u of stored) if (!records.some((r) => r.id === u.id)) this.drop(u);
    for (const r of records) {
      const u = this.all.find(({ id }) => id === r.id);
      if (u) u.error = r.error;
      else if (!this.removing.has(r.id)) this.add(r, "store");
    }
    this.changed(...this.all.map(topic));
    this.resume();
  }

  /** write changes the store and notifies the other tabs. It reports whether that worked. */
  private async write(change: () => Promise<void>): Promise<boolean> {
    if (!this.client.durable || this.closed) return false;
    return change().then(() => { this.post(null); return true; }, () => false);
  }

  private post(progress: Progress | null): void {
    if (!this.closed) this.channel?.postMessage(progress);
  }

  private add(r: UploadRecord, place: Upload["place"]): Upload {
    const first = r.files[0];
    const u: Upload = {
      ...r, place, size: r.files.reduce((n, f) => n + f.blob.size, 0), there: [], encrypted: false, sent: 0, failures: 0, stop: new AbortController(),
      picture: first?.about.kind === "image" ? URL.createObjectURL(first.blob) : "",
    };
    this.all = [...this.all, u].sort((a, b) => a.at - b.at);
    this.changed(u.conversation, "list", "outbox");
    return u;
  }

  private drop(u: Upload): void {
    u.stop.abort();
    URL.revokeObjectURL(u.picture);
    this.all = this.all.filter((other) => other !== u);
    this.changed(u.conversation, "list", "outbox");
  }

  private async setError(u: Upload, error: Failure | null): Promise<void> {
    u.error = error;
    this.report(u, 0, 0);
    await this.write(() => this.store.setError(u.id, error));
  }

  private report({ id }: Upload, sent: number, failures: number): void {
    this.progressed({ id, sent, failures });
    this.post({ id, sent, failures });
  }

  private progressed(progress: Progress): void {
    const u = this.all.find(({ id }) => id === progress.id);
    if (u) this.changed(topic(Object.assign(u, progress)));
  }

  /** next is the message whose turn it is. One that was refused does not hold up the others. */
  private next(id: ConversationId): Upload | undefined {
    return this.all.find((u) => u.conversation === id && !u.error);
  }

  private resume(): void {
    for (const id of new Set(this.all.map((u) => u.conversation))) void this.run(id);
  }

  private mayRun(u: Upload): boolean {
    const { leader, connection: { status } } = this.client;
    return (u.place === "memory" || u.place === "store" && leader) && (status === "online" || status === "syncing" || u.files.length === 0);
  }

  /** run sends a conversation's messages one at a time, until one has to wait. */
  private async run(id: ConversationId): Promise<void> {
    if (this.running.has(id)) return;
    this.running.add(id);
    clearTimeout(this.retries.get(id));
    this.retries.delete(id);
    for (let u = this.next(id); u && this.mayRun(u); u = this.next(id)) {
      try {
        await this.deliver(u);
        await this.discard(u);
      } catch (e) {
        const { code, message } = e as Failure;
        if (u.stop.signal.aborted) continue;
        if (this.client.connection.status === "stopped" || code === "closed") break;
        if (temporary.has(code)) {
          this.retries.set(id, setTimeout(() => void this.run(id), Math.min(1000 * 2 ** u.failures, backoffMax)));
          this.report(u, 0, u.failures + 1);
          break;
        }
        await this.setError(u, { code, message });
      }
    }
    this.running.delete(id);
  }

  /** deliver uploads the remaining files and puts the message into the outbox. The key prevents a
   * duplicate if the page closes before the record is removed. */
  private async deliver(u: Upload): Promise<void> {
    const { signal } = u.stop;
    const encrypted = () => !!this.client.conversation(u.conversation)?.encrypted;
    if (encrypted() !== u.encrypted) u.there.length = 0; // an encrypted message cannot show unencrypted files
    u.encrypted = encrypted();
    for (const { blob, about } of u.files.slice(u.there.length)) {
      const before = u.files.slice(0, u.there.length).reduce((n, f) => n + f.blob.size, 0);
      const progress = (sent: number) => this.report(u, before + sent, u.failures);
      const media = await this.client.upload(u.conversation, blob, { type: about.type, signal, progress });
      this.files.own(media, blob);
      u.there.push(media);
    }
    signal.throwIfAborted();
    if (encrypted() !== u.encrypted) return this.deliver(u);
    const first = u.files[0];
    const body = first ? { kind: first.about.kind, data: attachedBytes({ caption: u.caption, files: u.files.map((f) => f.about) }) } : u.caption;
    await this.client.send(u.conversation, body, { ...u.extras, media: u.there, key: u.id });
  }
}

export const topic = (u: Upload): string => `upload ${u.id}`;
