import { useEffect, useRef, useState } from "react";
import { hasCamera, scan } from "./camera.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";

/** Offers to read a QR code, if the device has a camera. */
export function Scanner({ found }: { found: (text: string) => void }) {
  const [camera, setCamera] = useState(false);
  const [scanning, setScanning] = useState(false);
  const [error, setError] = useState("");
  const video = useRef<HTMLVideoElement>(null);
  useEffect(() => {
    void hasCamera().then(setCamera);
  }, []);
  useEffect(() => {
    if (!scanning) return;
    const stop = new AbortController();
    setError("");
    video.current!.scrollIntoView({ block: "nearest" });
    scan(video.current!, stop.signal).then(
      (text) => {
        if (text === undefined) return;
        setScanning(false);
        found(text);
      },
      (e: Error) => {
        setScanning(false);
        setError(
          e.name === "NotAllowedError"
            ? t("Parley isn’t allowed to use the camera. Paste the code instead.")
            : t("The camera couldn’t be used. Paste the code instead."),
        );
      },
    );
    return () => stop.abort();
  }, [scanning]);
  if (!camera) return null;
  return (
    <>
      <button className="button plain" type="button" onClick={() => setScanning(!scanning)}>
        <Icon name="scan" />
        {scanning ? t("Stop scanning") : t("Scan QR code")}
      </button>
      {scanning && <video ref={video} className="camera" aria-label={t("Camera")} autoPlay muted playsInline />}
      <p className="error-text" role="alert">
        {error}
      </p>
    </>
  );
}
