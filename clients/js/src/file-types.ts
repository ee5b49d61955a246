// Media types and file name extensions. Players and viewers on phones choose a decoder by the extension.

export const OPAQUE = "application/octet-stream";

/** The first extension of a type is the one that downloads get. No type here can run a script. */
const types = new Map(
  Object.entries({
    jpg: "image/jpeg",
    jpeg: "image/jpeg",
    png: "image/png",
    gif: "image/gif",
    webp: "image/webp",
    avif: "image/avif",
    heic: "image/heic",
    bmp: "image/bmp",
    mp4: "video/mp4",
    mov: "video/quicktime",
    "3gp": "video/3gpp",
    webm: "video/webm",
    mkv: "video/x-matroska",
    ogv: "video/ogg",
    mp3: "audio/mpeg",
    m4a: "audio/mp4",
    "3ga": "audio/3gpp",
    aac: "audio/aac",
    ogg: "audio/ogg",
    opus: "audio/ogg",
    weba: "audio/webm",
    wav: "audio/wav",
    flac: "audio/flac",
    amr: "audio/amr",
    pdf: "application/pdf",
    txt: "text/plain",
  }),
);

export const typeOfPath = (path: string): string => types.get(/\.(\w+)$/.exec(path)?.[1]?.toLowerCase() ?? "") ?? OPAQUE;

/** Returns the type and the extension for a download. A type that a sender made up becomes opaque. */
export function safeType(claimed: string): { readonly type: string; readonly extension: string } {
  const plain = claimed.split(";")[0]!.trim().toLowerCase();
  const [extension, type] = [...types].find(([, known]) => known === plain) ?? ["bin", OPAQUE];
  return { type, extension };
}
