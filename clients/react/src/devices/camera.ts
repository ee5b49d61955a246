const frameEvery = 150; // milliseconds
const frameMost = 1280; // pixels on the longer side

export const hasCamera = async (): Promise<boolean> =>
  ((await navigator.mediaDevices?.enumerateDevices().catch(() => [])) ?? []).some((device) => device.kind === "videoinput");

/** Shows the camera in `video` until it sees a QR code, and returns the code's text, or undefined after an abort. */
export async function scan(video: HTMLVideoElement, signal: AbortSignal): Promise<string | undefined> {
  const { decodeQR } = await import("qr/decode.js");
  const stream = await navigator.mediaDevices.getUserMedia({ video: { facingMode: "environment", width: { ideal: frameMost } } });
  try {
    video.srcObject = stream;
    const pen = document.createElement("canvas").getContext("2d", { willReadFrequently: true })!;
    while (!signal.aborted) {
      if (!stream.active) throw new Error("the camera has stopped");
      try {
        if (video.videoWidth > 0) return decodeQR(frameOf(video, pen));
      } catch {
        /* this frame has no readable code */
      }
      await new Promise((resolve) => setTimeout(resolve, frameEvery));
    }
    return undefined;
  } finally {
    for (const track of stream.getTracks()) track.stop();
  }
}

function frameOf(video: HTMLVideoElement, pen: CanvasRenderingContext2D): ImageData {
  const scale = Math.min(1, frameMost / Math.max(video.videoWidth, video.videoHeight));
  const [width, height] = [Math.round(video.videoWidth * scale), Math.round(video.videoHeight * scale)];
  Object.assign(pen.canvas, { width, height });
  pen.drawImage(video, 0, 0, width, height);
  return pen.getImageData(0, 0, width, height);
}
