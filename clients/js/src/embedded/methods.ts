// The methods of NativeApi on an open client.
import type { TransferOptions, Progress } from "../encryption-api.js";
import { ParleyError } from "../errors.js";
import type { HostClient } from "../host/host.js";
import { linkPreviewOf } from "../link.js";
import type { SearchCursor } from "../search-api.js";
import { randomHex } from "../wire/bytes.js";
import { callMethods } from "./call-methods.js";
import type { Method } from "./calls.js";
import { direct, type AdaptedApi, type Call } from "./native-api.js";
import type { EditOptions, FileProgress, MatchRange } from "./native-types.js";
import { replyMethods } from "./replies.js";
import { streamMethods } from "./streams.js";
import { parse } from "./values.js";
import { timelineMethods } from "./timelines.js";

/** How many search cursors are kept. Each holds the hits that were found and not returned. */
const cursorsMax = 64;

export const rangesOf = (ranges: readonly (readonly [number, number])[]): MatchRange[] => ranges.map(([start, end]) => ({ start, end }));

const fileOptions = ({ signal, progress }: Call<FileProgress>, type?: string) => ({
  signal,
  progress: (done: number, size: number) => progress({ done, size }),
  ...(type && { type }),
});
const transferOptions = ({ signal, progress }: Call<Progress>): TransferOptions => ({ signal, onProgress: progress });
const editOptions = ({ removeCard, ...options }: EditOptions = {}) => ({ ...options, ...(removeCard && { card: null }) });

function searchMethod(client: HostClient): AdaptedApi["search"] {
  const cursors = new Map<string, SearchCursor>();
  const keep = (token: string, cursor: SearchCursor) => {
    cursors.delete(token);
    cursors.set(token, cursor);
    if (cursors.size > cursorsMax) cursors.delete(cursors.keys().next().value!);
    return { token };
  };
  return async function (this: Call, query, { cursor: given, ...options } = {}) {
    const from = given && cursors.get(given.token);
    if (given && !from) throw new ParleyError("bad_request", "the search cursor has expired; start the search again");
    if (from) keep(given.token, from);
    const { hits, cursor, skipped } = await client.search(query, { ...options, cursor: from, signal: this.signal });
    return {
      hits: hits.map((hit) => ({ ...hit, ranges: rangesOf(hit.ranges) })),
      skipped,
      ...(cursor && { cursor: keep(randomHex(8), cursor) }),
    };
  };
}

function adapted(client: HostClient): AdaptedApi {
  const { encryption } = client;
  return {
    ...streamMethods(client),
    ...replyMethods(client),
    ...timelineMethods(client),
    ...callMethods(client),
    search: searchMethod(client),
    readNotification: (payload, texts) => client.readNotification(parse(payload, "the payload"), texts),
    send: (id, text, options) => client.send(id, text, options),
    sendData: (id, kind, data, options) => client.send(id, { kind, data }, options),
    sendFile: (id, path, caption = "", details, options) => client.sendFile(id, { path }, { ...details, ...options, caption }),
    sendFileBytes: (id, data, caption = "", details, options) => client.sendFile(id, data, { ...details, ...options, caption }),
    sendFiles(id, files, caption = "", options) {
      const outgoing = files.map(({ path, ...details }) => ({ ...details, file: { path } }));
      return client.sendFiles(id, outgoing, { ...options, caption });
    },
    async previewLink(id, url, evenIfEncrypted = false) {
      const card = await client.previewLink(id, url, { evenIfEncrypted });
      return card && { card, preview: linkPreviewOf(card, url)! };
    },
    resend: (draftId) => client.resend(draftId),
    discard: (draftId) => client.discard(draftId),
    sendFirst: (draftId) => client.sendFirst(draftId),
    edit: (id, seq, text, options) => client.edit(id, seq, text, editOptions(options)),
    editData: (id, seq, data, options) => client.edit(id, seq, data, editOptions(options)),
    deleteForMe: (id, seqs) => client.deleteForMe(id, seqs),
    deleteRangeForMe: (id, range) => client.deleteForMe(id, range),
    mute: (id, until) => client.mute(id, until === undefined ? null : new Date(until)),
    describe: (id, { removeMetadata, encrypted, ...change } = {}) =>
      client.describe(id, { ...change, ...(removeMetadata && { metadata: null }), ...(encrypted && { encrypted }) }),
    control: (id, change = {}) => client.control(id, change),
    silence: (id, user, until) => client.silence(id, user, until === undefined ? undefined : new Date(until)),
    upload(id, path, type) {
      return client.upload(id, { path }, fileOptions(this, type));
    },
    uploadBytes(id, data, type) {
      return client.upload(id, data, fileOptions(this, type));
    },
    uploadPicture(path, type) {
      return client.uploadPicture({ path }, fileOptions(this, type));
    },
    uploadGroupPicture(id, path, type) {
      return client.uploadGroupPicture(id, { path }, fileOptions(this, type));
    },
    download(id, media) {
      return client.download(id, media, fileOptions(this));
    },
    "push.set": (address) => client.push.set(address),
    async "encryption.awaitLinkOffer"() {
      let offered: string | undefined;
      const confirm = (number: string) => {
        offered = number;
        throw new Error("undecided"); // unlike false, this keeps the offer
      };
      await encryption.awaitLink({ ...transferOptions(this), confirm }).catch((e: unknown) => offered ?? Promise.reject(e));
      return offered;
    },
    async "encryption.declineLink"() {
      const declined = encryption.awaitLink({ signal: this.signal, confirm: () => false });
      await declined.catch((e: ParleyError) => e.reason === "unconfirmed_link" || Promise.reject(e));
    },
    "encryption.awaitLink"() {
      return encryption.awaitLink(transferOptions(this));
    },
    "encryption.link"(code) {
      return encryption.link(code, transferOptions(this));
    },
    "encryption.enableBackup"() {
      return encryption.enableBackup(transferOptions(this));
    },
    "encryption.backUp"() {
      return encryption.backUp(transferOptions(this));
    },
    "encryption.restore"(code) {
      return encryption.restore(code, transferOptions(this));
    },
    "encryption.revokeDevice"(device) {
      return encryption.revokeDevice(device, transferOptions(this));
    },
  };
}

/** Returns the methods of an open client by name. */
export function methodsOf(client: HostClient): Map<string, Method> {
  const methods = new Map(Object.entries(adapted(client)) as [string, Method][]);
  const add = <T>(prefix: string, target: T, names: readonly (keyof T & string)[]) => {
    for (const name of names) methods.set(prefix + name, (target[name] as (...args: unknown[]) => unknown).bind(target));
  };
  add("", client, direct.client);
  add("encryption.", client.encryption, direct.encryption);
  add("push.", client.push, direct.push);
  return methods;
}
