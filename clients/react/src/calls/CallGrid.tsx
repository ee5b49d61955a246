import { useEffect, useMemo, useRef, type CSSProperties } from "react";
import type { CurrentCall } from "@parleychat/client/calls";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { Avatar } from "../ui/Avatar.tsx";
import { CallIcon } from "./CallIcon.tsx";
import type { Participant, Video } from "./livekit-room.ts";
import { useSession } from "./session.ts";

function previewOf(track: MediaStreamTrack): Video {
  return {
    attach: (element) => (element.srcObject = new MediaStream([track])),
    detach: (element) => (element.srcObject = null),
  };
}

/** CallGrid shows everyone in the call, with shared screens above them. */
export function CallGrid({ call }: { call: CurrentCall }) {
  const live = useLive("people", call.conversation);
  const { client } = live;
  const { room, capture } = useSession("media");
  const track = capture.tracks.get("camera");
  const camera = useMemo(() => track && previewOf(track), [track]);
  const muted = capture.muted || !capture.wants("microphone");
  const others = room?.others() ?? [];
  const sharing = others.filter((p) => p.screen);
  const c = client.conversation(call.conversation);
  const callee = c && !call.answered && others.length === 0 ? live.face(c) : undefined;
  const count = others.length + (callee ? 2 : 1);
  const layout = sharing.length > 0 ? "strip" : count === 2 ? "pair" : "";
  const columns = { "--parley-call-wide": Math.min(Math.ceil(Math.sqrt(count)), 5), "--parley-call-narrow": count > 3 ? 2 : 1 };
  return (
    <>
      {sharing.length > 0 && (
        <ul className="call-shared">
          {sharing.map((p) => (
            <Tile key={p.identity} user={p.user} video={p.screen} speaking={false} muted={false} />
          ))}
        </ul>
      )}
      <ul className={`call-grid ${layout}`} style={columns as CSSProperties} tabIndex={0} aria-label={t("Participants")}>
        {callee && (
          <li className="call-tile callee" aria-hidden>
            <Avatar {...callee} size="huge" />
          </li>
        )}
        {others.map((p) => (
          <Tile key={p.identity} {...p} video={p.camera} />
        ))}
        <Tile self user={client.user} video={camera} speaking={!!room?.speaking} muted={muted} />
      </ul>
    </>
  );
}

interface TileProps extends Pick<Participant, "user" | "speaking" | "muted"> {
  video: Video | undefined;
  self?: boolean;
}

function Tile({ user, speaking, muted, video, self }: TileProps) {
  const live = useLive("people");
  const box = useRef<HTMLVideoElement>(null);
  useEffect(() => {
    const element = box.current!;
    video?.attach(element);
    return () => void video?.detach(element);
  }, [video]);
  const { name, picture } = live.person(user);
  return (
    <li className={`call-tile ${self ? "self" : ""} ${speaking && !muted ? "speaking" : ""}`}>
      {video ? <video ref={box} autoPlay playsInline muted /> : <Avatar id={user} name={name} picture={picture} size="huge" />}
      <span className="call-name">
        {muted && (
          <span role="img" aria-label={t("Microphone off")}>
            <CallIcon name="microphone" off />
          </span>
        )}
        <bdi className="one-line">{live.name(user)}</bdi>
      </span>
    </li>
  );
}
