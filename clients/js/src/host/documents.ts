// The names and types of downloaded documents. The server serves them as opaque bytes, and viewers go by the extension.
import { OPAQUE, typeOfPath } from "../file-types.js";

const office = "application/vnd.openxmlformats-officedocument.";
const open = "application/vnd.oasis.opendocument.";

/** Web pages, scripts, programs and installers are left out, so that opening a download runs none. */
const types = new Map(
  Object.entries({
    docx: office + "wordprocessingml.document",
    xlsx: office + "spreadsheetml.sheet",
    pptx: office + "presentationml.presentation",
    doc: "application/msword",
    xls: "application/vnd.ms-excel",
    ppt: "application/vnd.ms-powerpoint",
    odt: open + "text",
    ods: open + "spreadsheet",
    odp: open + "presentation",
    pages: "application/vnd.apple.pages",
    numbers: "application/vnd.apple.numbers",
    key: "application/vnd.apple.keynote",
    pkpass: "application/vnd.apple.pkpass",
    rtf: "application/rtf",
    epub: "application/epub+zip",
    json: "application/json",
    gpx: "application/gpx+xml",
    csv: "text/csv",
    md: "text/markdown",
    log: "text/plain",
    ics: "text/calendar",
    vcf: "text/vcard",
    eml: "message/rfc822",
    tif: "image/tiff",
    tiff: "image/tiff",
    heif: "image/heif",
    psd: "image/vnd.adobe.photoshop",
    dwg: "image/vnd.dwg",
    zip: "application/zip",
    gz: "application/gzip",
    tar: "application/x-tar",
    rar: "application/vnd.rar",
    "7z": "application/x-7z-compressed",
  }),
);

/** In code points, of up to 4 bytes each. A file name has at most 255 bytes. */
const stemMax = 60;

/** A file name that every file system takes, and the type of its extension. */
export interface DocumentName {
  readonly name: string;
  readonly type: string;
}

/** Returns how to store a document that its sender has described, or undefined if it must stay opaque. */
export function documentName({ name, type: claimed }: DocumentName): DocumentName | undefined {
  const [, stem = name, given] = /^(.*)\.(\w+)$/.exec(name) ?? [];
  const extension = given?.toLowerCase() ?? [...types].find(([, known]) => known === claimed)?.[0] ?? "";
  const type = types.get(extension) ?? typeOfPath("." + extension);
  if (type === OPAQUE) return undefined;
  const safe = [...stem]
    .slice(0, stemMax)
    .map((c) => (c < " " || '<>:"/\\|?*'.includes(c) ? "_" : c))
    .join("")
    .replace(/^(?=\.|$|(con|prn|aux|nul|com\d|lpt\d)(\.|$))/i, "_"); // hidden files, and the devices of Windows
  return { name: `${safe}.${extension}`, type };
}
