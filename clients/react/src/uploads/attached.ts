import type { DataKind, Kind, MediaId } from "@parleychat/client";

/** Attached is what a message says of its files; docs/features/attachments.md has the form. */
export interface Attached {
  readonly caption: string;
  readonly files: readonly AttachedFile[];
}

export interface AttachedFile {
  readonly kind: DataKind;
  readonly name: string;
  readonly type: string; // such as image/jpeg
  readonly size: number; // bytes
  readonly width?: number; // of a picture or film, in pixels
  readonly height?: number;
  readonly duration?: number; // of a film or recording, in seconds
  readonly thumbnail?: string; // the same very small, in base64
  readonly waveform?: readonly number[]; // of a voice message: levels from 0 to 255
}

const none: Attached = { caption: "", files: [] };
const unknown: AttachedFile = { kind: "document", name: "", type: "", size: 0 };
const filesMax = 10;
const waveformMax = 64;
const sideMax = 20_000; // pixels

const kinds: readonly string[] = ["image", "video", "audio", "document"] satisfies DataKind[];

/** fileKinds are the messages that show files. */
export const fileKinds: ReadonlySet<Kind> = new Set(kinds as readonly Kind[]);

export const attachedBytes = (a: Attached): Uint8Array => new TextEncoder().encode(JSON.stringify(a));

const read = new WeakMap<Uint8Array, Attached>();

interface Carrier {
  readonly kind: Kind;
  readonly data?: Uint8Array;
  readonly media?: readonly MediaId[];
}

/** attachedOf reads what a message says of its files. Whoever sent it may have put anything
 * there: what has not the right form is left out. */
export function attachedOf({ kind, data, media = [] }: Carrier): Attached {
  if (!data || !fileKinds.has(kind)) return none;
  let a = read.get(data);
  if (!a) {
    a = parse(data);
    a = { caption: a.caption, files: media.map((_, i) => a!.files[i] ?? unknown) };
    read.set(data, a);
  }
  return a;
}

function parse(data: Uint8Array): Attached {
  try {
    const said = Object(JSON.parse(new TextDecoder().decode(data))) as { caption?: unknown; files?: unknown };
    return { caption: text(said.caption, 4000), files: Array.isArray(said.files) ? said.files.slice(0, filesMax).map(file) : [] };
  } catch {
    return none;
  }
}

function file(said: unknown): AttachedFile {
  const f = Object(said) as Partial<Record<keyof AttachedFile, unknown>>;
  const kind = kinds.includes(f.kind as string) ? (f.kind as DataKind) : "document";
  const thumbnail = text(f.thumbnail, 6000);
  return {
    kind, name: text(f.name, 255).replace(/[/\\\p{Cc}\p{Bidi_Control}]/gu, " ").trim(), type: text(f.type, 100), size: number(f.size),
    width: Math.min(number(f.width), sideMax), height: Math.min(number(f.height), sideMax), duration: number(f.duration),
    ...(/^[A-Za-z0-9+/]+=*$/.test(thumbnail) && { thumbnail }),
    ...(Array.isArray(f.waveform) && { waveform: f.waveform.slice(0, waveformMax).map((level) => Math.min(number(level), 255)) }),
  };
}

const text = (v: unknown, most: number): string => (typeof v === "string" ? v.slice(0, most) : "");
const number = (v: unknown): number => (typeof v === "number" && v > 0 && Number.isFinite(v) ? v : 0);

/** thumbnailOf is a file's thumbnail as the address of an image, or nothing. */
export const thumbnailOf = (f: AttachedFile | undefined): string =>
  f?.thumbnail ? `data:image/${f.thumbnail.startsWith("UklGR") ? "webp" : "jpeg"};base64,${f.thumbnail}` : "";

/** kindOf is as what a file of a type is sent: as a document unless browsers show it. */
export function kindOf(type: string): DataKind {
  if (/^image\/(jpeg|png|gif|webp|avif)$/.test(type)) return "image";
  if (/^video\/(mp4|webm|quicktime)(;|$)/.test(type)) return "video";
  if (/^audio\/(mpeg|mp3|mp4|x-m4a|aac|ogg|webm|wav|x-wav)(;|$)/.test(type)) return "audio";
  return "document";
}
