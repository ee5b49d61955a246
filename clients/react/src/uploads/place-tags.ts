// Loaded on demand: a second opinion on a picture that is sent without being encoded again.
import ExifReader from "exifreader";

const placeTag = /GPS(Dest)?(Latitude|Longitude|Coordinates)$|^(City|Sub-?location|Location(Created|Shown)?)$/i;

/** Reports whether a picture's metadata has a position or names a place, or is unreadable. */
export function mayNamePlace(picture: ArrayBuffer): boolean {
  try {
    const tags = Object.entries(ExifReader.load(picture)) as [string, { description?: unknown }][];
    return tags.some(([name, tag]) => placeTag.test(name) && !!tag.description);
  } catch (error) {
    return (error as Error).name !== "MetadataMissingError";
  }
}
