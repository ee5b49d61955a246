const sideMax = 2048; // pixels
/** No camera's usual format is longer, but screenshots of phones and of whole pages, receipts and panoramas are. */
const ratioMax = 2;

/** Returns the longer side with which a photo is sent. A long picture keeps its size, because it would become illegible. */
export function reducedSide({ width, height }: { readonly width: number; readonly height: number }): number {
  const longer = Math.max(width, height);
  return longer > ratioMax * Math.min(width, height) ? longer : Math.min(longer, sideMax);
}
