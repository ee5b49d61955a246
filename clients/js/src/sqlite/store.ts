import { amend, byMessage } from "../amend.js";
import { StoreError } from "../index.js";
import type { Owner } from "../owner.js";
import {
  noChanges,
  type AmendmentRecord,
  type Changes,
  type DraftRecord,
  type MessageRecord,
  type Saved,
  type SideRecords,
  type Store,
} from "../store.js";
import { randomHex, textOf } from "../wire/bytes.js";
import { Database, type Schema } from "./database.js";
import type { SqliteOptions, SqlStatement, SqlValue } from "./driver.js";
import {
  decodeConversation,
  decodeDraft,
  decodeLane,
  decodeMessage,
  decodeMeta,
  encodeConversation,
  encodeDraft,
  encodeLane,
  encodeMessage,
  encodeMeta,
  toJson,
} from "./encoding.js";
import { keysSchema, removeRecords, SqliteEncryptionStore } from "./encryption-store.js";
import { Damaged, failureOf } from "./failure.js";
import { SALVAGE, salvagedOutbox, salvageRecords, type Outbox } from "./salvage.js";
import { sideRecordsOf } from "./side-records.js";
import { put, remove, select, statement, type Selection } from "./statements.js";

const schema: Schema = {
  name: "messages",
  applicationId: 0x506c794d,
  version: 1,
  tables: [
    ...["meta", "conversations", "lanes", "drafts"].map((name) => `${name} (key TEXT PRIMARY KEY NOT NULL, value TEXT NOT NULL)`),
    "messages (conversation TEXT NOT NULL, key INTEGER NOT NULL, value TEXT NOT NULL, PRIMARY KEY (conversation, key))",
  ],
};

/** How many amended messages one query looks up. */
const lookupMax = 500;

const clamp = (seq: number): number => Math.min(Math.max(seq, 0), Number.MAX_SAFE_INTEGER) || 0;
const messageRow = (m: MessageRecord): SqlValue[] => [toJson(m.conversation), clamp(m.seq), encodeMessage(m)];

/** Keeps a device's outbox, conversations and messages in `messages.db`. The client that opens a directory last takes it over. */
export class SqliteStore implements Store {
  /** The key store in the same directory. `encryption()` uses it by default. */
  readonly encryptionStore: SqliteEncryptionStore;
  readonly sideRecords: SideRecords;
  readonly #database: Database;
  /** Read here too, because restored keys also make this a new device, and for an unfinished repair. */
  readonly #keys: Database;
  #restored = false;

  constructor(options: SqliteOptions) {
    this.encryptionStore = new SqliteEncryptionStore(options);
    this.#database = new Database(options, schema);
    this.sideRecords = sideRecordsOf(this.#database);
    this.#keys = new Database(options, keysSchema);
  }

  /**
   * Whether the client that last opened this store found a restored or copied one, and so is a new device.
   * The drafts that were queued have then failed with `interrupted`, because the old device may have sent them.
   */
  get restored(): boolean {
    return this.#restored;
  }

  /** Rejects with `other_user` if the store is not this owner's. */
  load(owner?: Owner): Promise<Saved> {
    const database = this.#database;
    const checkOwner = (found: { readonly user: string; readonly tenant?: number } | undefined): void => {
      const { user, tenant = owner?.tenant } = found ?? {};
      if (!owner || !found || (user === owner.user && tenant === owner.tenant)) return;
      throw new StoreError(
        "other_user",
        `${database.path} belongs to ${user} (tenant ${tenant}), but the token is for ${owner.user} (tenant ${owner.tenant})`,
      );
    };
    return database.exclusive(async () => {
      const keys = await this.#readKeys();
      checkOwner(keys.owner);
      if (keys.salvaged) await this.#rebuild(keys);
      return database.open(async (restored) => {
        let outbox = await this.#outbox();
        checkOwner(outbox.meta);
        this.#restored = restored || keys.restored;
        if (this.#restored) {
          await database.renew([statement("DELETE FROM lanes"), ...statementsOf(asNewDevice(outbox))]);
          outbox = await this.#outbox();
        }
        if (keys.restored) await this.encryptionStore.open().then(() => this.encryptionStore.close());
        return { ...outbox, conversations: await this.#select("conversations", decodeConversation) };
      });
    });
  }

  #withKeys<T>(task: (restored: boolean) => Promise<T>): Promise<T> {
    const keys = this.#keys;
    return keys.exclusive(() => keys.open(task).finally(() => keys.close()));
  }

  #readKeys(): Promise<KeysState> {
    return this.#withKeys(async (restored) => ({ restored, ...(await this.#keyRecords()) }));
  }

  async #keyRecords(): Promise<Omit<KeysState, "restored">> {
    const read = (prefix: string) =>
      select(this.#keys.sql, "records", { from: [">=", prefix], where: "key < ?", params: [prefix + "\x7f"] });
    const [[device], salvaged] = [await read("device"), await read(SALVAGE)];
    try {
      return {
        owner: device && (JSON.parse(textOf(device[1] as Uint8Array)) as Owner),
        salvaged: salvagedOutbox(salvaged.map(([key, value]) => [key as string, textOf(value as Uint8Array)])),
      };
    } catch {
      throw new Damaged(this.#keys.path, "a record is invalid");
    }
  }

  async #outbox(): Promise<Outbox> {
    return {
      meta: (await this.#select("meta", decodeMeta))[0],
      lanes: await this.#select("lanes", decodeLane),
      drafts: await this.#select("drafts", decodeDraft),
    };
  }

  async #select<T>(table: string, decode: (text: string) => T, selection: Selection = { from: [">=", ""] }): Promise<T[]> {
    const rows = await select(this.#database.sql, table, selection);
    try {
      return rows.map((row) => decode(row[1] as string));
    } catch {
      throw new Damaged(this.#database.path, `a record in ${table} is invalid`); // the cause would quote the user's text
    }
  }

  async apply(changes: Changes): Promise<MessageRecord[]> {
    const statements = statementsOf(changes);
    const amendments = byMessage(changes.amendments.map(copyOf));
    const current = amendments.length > 0 ? afterChanges(changes) : undefined;
    return this.#database.exclusive(async () => {
      const stored = await this.#amendable(amendments.map((all) => all[0]!));
      const amended = amendments.flatMap((all) => amend(current!(all[0]!, stored.get(keyOf(all[0]!))), all) ?? []);
      await this.#database.write([...statements, ...put("messages", amended.map(messageRow))]);
      return amended;
    });
  }

  async #amendable(places: readonly Place[]): Promise<Map<string, MessageRecord>> {
    const seqs = new Map<string, number[]>();
    for (const { conversation, seq } of places) {
      if (!seqs.has(conversation)) seqs.set(conversation, []);
      seqs.get(conversation)!.push(clamp(seq));
    }
    const found = new Map<string, MessageRecord>();
    for (const [conversation, all] of seqs) {
      for (let i = 0; i < all.length; i += lookupMax) {
        const some = all.slice(i, i + lookupMax);
        const selection: Selection = {
          from: [">=", 0],
          where: `conversation = ? AND key IN (${some.map(() => "?").join()})`,
          params: [toJson(conversation), ...some],
        };
        for (const m of await this.#select("messages", decodeMessage, selection)) found.set(keyOf(m), m);
      }
    }
    return found;
  }

  messages(conversation: string, from: number, to: number, max: number): Promise<MessageRecord[]> {
    return this.#database.exclusive(() => this.#messages(conversation, from, to, max));
  }

  #messages(conversation: string, from: number, to: number, max: number): Promise<MessageRecord[]> {
    const params = [toJson(conversation), clamp(Math.floor(to))];
    return this.#select("messages", decodeMessage, {
      from: [">=", clamp(Math.ceil(from))],
      where: "conversation = ? AND key <= ?",
      params,
      max,
    });
  }

  /**
   * Call this after `store_broken`, while no client is open. It reads both databases, replaces the damaged ones with
   * empty ones, and resolves with their paths. It keeps the outbox if that is still readable.
   */
  repair(): Promise<string[]> {
    const [database, keys] = [this.#database, this.#keys];
    return database.exclusive(async () => {
      const replaced: string[] = [];
      if (await keys.exclusive(() => keys.isDamaged(() => this.#keyRecords()))) {
        await this.encryptionStore.erase();
        replaced.push(keys.path);
      }
      const { salvaged, restored } = await this.#readKeys();
      if (!salvaged) {
        if (!(await database.isDamaged(() => this.#readAll()))) return replaced;
        await this.#salvage(restored);
      }
      await this.#rebuild(await this.#readKeys());
      return [...replaced, database.path];
    });
  }

  async #readAll(): Promise<void> {
    await this.#outbox();
    for (const { id } of await this.#select("conversations", decodeConversation)) await this.#messages(id, 0, Infinity, Infinity);
  }

  /** Copies the outbox to `keys.db`, if it is readable. */
  async #salvage(keysRestored: boolean): Promise<void> {
    const [database, keys] = [this.#database, this.encryptionStore];
    const kept = await database
      .open(async (restored) => {
        const outbox = await this.#outbox();
        return restored || keysRestored ? asNewDevice(outbox) : outbox;
      })
      .catch((e: unknown) => (failureOf(database.path, e) instanceof Damaged ? undefined : Promise.reject(failureOf(database.path, e))));
    await database.close();
    if (!kept?.meta) return;
    await keys.open();
    try {
      // Without its record, a conversation must still count as encrypted before any draft is sent.
      const rooms = await keys.read("room/", "room/\x7f", Infinity);
      const pins = [...new Set([...(kept.meta.pins ?? []), ...rooms.map(([key]) => key.slice(5))])];
      await keys.write(salvageRecords({ ...kept, meta: { ...kept.meta, cursor: new Uint8Array(), pins } }));
    } finally {
      await keys.close();
    }
  }

  /** Replaces `messages.db` with one that has only the salvaged outbox. It can be repeated until the copy is deleted. */
  async #rebuild({ salvaged, restored }: KeysState): Promise<void> {
    const database = this.#database;
    await database.erase();
    if (!salvaged) return;
    await database.open(() => database.write(statementsOf({ ...noChanges(), ...salvaged })));
    await database.close();
    // Restored keys cannot be written. They lose the copy when they are renewed, after the outbox.
    if (!restored) await this.#withKeys(() => this.#keys.write([removeRecords(SALVAGE)]));
  }

  close(): Promise<void> {
    return this.#database.exclusive(() => this.#database.close());
  }

  /** Deletes both databases, even if they are damaged, and closes the store. */
  async erase(): Promise<void> {
    await this.encryptionStore.erase();
    await this.#database.exclusive(() => this.#database.erase());
  }
}

/** What `keys.db` says about the store. */
interface KeysState {
  readonly restored: boolean;
  readonly owner: Owner | undefined;
  /** The outbox of a repair that has not finished. */
  readonly salvaged: Outbox | undefined;
}

type Place = Pick<MessageRecord, "conversation" | "seq">;

const keyOf = ({ conversation, seq }: Place): string => `${seq} ${conversation}`;

function statementsOf(c: Changes): SqlStatement[] {
  const gone = c.gone.map((id) => toJson(id));
  return [
    ...put("meta", c.meta ? [["meta", encodeMeta(c.meta)]] : []),
    ...remove("conversations", gone),
    ...remove("messages", gone, "conversation"),
    ...put(
      "conversations",
      c.conversations.map((v) => [toJson(v.id), encodeConversation(v)]),
    ),
    ...put(
      "lanes",
      c.lanes.map((l) => [toJson(l.conversation), encodeLane(l)]),
    ),
    ...put(
      "drafts",
      c.drafts.map((d) => [toJson(d.id), encodeDraft(d)]),
    ),
    ...remove(
      "drafts",
      c.dropped.map((id) => toJson(id)),
    ),
    ...c.cut.map(({ conversation, from, to }) =>
      statement("DELETE FROM messages WHERE conversation = ? AND key BETWEEN ? AND ?", toJson(conversation), clamp(from), clamp(to)),
    ),
    ...put("messages", c.messages.map(messageRow)),
  ];
}

function copyOf(a: AmendmentRecord): AmendmentRecord {
  return {
    ...a,
    body: a.body && { ...a.body, data: new Uint8Array(a.body.data) },
    reactions: a.reactions.map((r) => ({ ...r, users: [...r.users] })),
  };
}

/** Returns what becomes of a stored message through the changes that precede the amendments. */
function afterChanges(c: Changes): (place: Place, stored: MessageRecord | undefined) => MessageRecord | undefined {
  const amended = new Set(c.amendments.map(keyOf));
  const added = new Map(c.messages.filter((m) => amended.has(keyOf(m))).map((m) => [keyOf(m), decodeMessage(encodeMessage(m))]));
  const cuts = [...c.cut, ...c.gone.map((conversation) => ({ conversation, from: 0, to: Infinity }))];
  return (p, stored) =>
    added.get(keyOf(p)) ??
    (cuts.some((cut) => cut.conversation === p.conversation && cut.from <= p.seq && p.seq <= cut.to) ? undefined : stored);
}

/**
 * The old device may have sent the queued drafts, even under other numbers, or may still do so. So they fail, and the user decides.
 * They keep their stream and number, and `streams` is kept, so the outbox marks a draft as sent if its message arrives.
 * One without a number gets the one that the old device would give it.
 */
function asNewDevice({ meta, lanes, drafts }: Outbox): Changes {
  const laneOf = new Map(lanes.map(({ conversation, stream, next }) => [conversation, { stream, next }]));
  const numbered = (d: DraftRecord): DraftRecord => {
    const { stream, next } = laneOf.get(d.conversation) ?? { stream: meta?.stream ?? 0n, next: 1 };
    laneOf.set(d.conversation, { stream, next: next + 1 });
    return d.files && !d.media ? d : { ...d, stream, number: next };
  };
  const failed = (d: DraftRecord): DraftRecord => ({
    ...(d.waiting ? numbered(d) : d),
    status: "failed",
    waiting: undefined,
    code: -1,
    name: "interrupted",
    reason: "the store was restored from a backup or copied, and this message may already have been sent",
  });
  return {
    ...noChanges(),
    meta: meta && { ...meta, device: randomHex(16), stream: 0n, cursor: new Uint8Array() },
    drafts: [...drafts].sort((a, b) => a.order - b.order).map((d) => (d.status === "queued" || d.waiting ? failed(d) : d)),
  };
}
