// The only module that imports LiveKit's client. It is loaded when a call rings or starts.
import {
  ConnectionState,
  DefaultReconnectPolicy,
  DisconnectReason,
  Encryption_Type,
  ExternalE2EEKeyProvider,
  isE2EESupported,
  Room,
  RoomEvent,
  Track,
  type LocalTrackPublication,
  type RemoteParticipant,
} from "livekit-client";
import type { CallAccess } from "@parleychat/client/calls";
import { kept } from "../base/kept.ts";
import type { Capture, Source } from "./capture.ts";

/** A video track that can be shown in an element. */
export interface Video {
  attach(element: HTMLVideoElement): unknown;
  detach(element: HTMLVideoElement): unknown;
}

/** One device in the call. */
export interface Participant {
  readonly identity: string;
  readonly user: string;
  readonly speaking: boolean;
  readonly muted: boolean;
  readonly camera: Video | undefined;
  readonly screen: Video | undefined;
}

interface Listener {
  changed(): void;
  /** The connection has ended. `replaced` means that another tab of this device has joined. */
  lost(replaced: boolean): void;
  unpublishable(source: Source): void;
}

const sources = { microphone: Track.Source.Microphone, camera: Track.Source.Camera, screen: Track.Source.ScreenShare };

const changes = [
  RoomEvent.ActiveSpeakersChanged,
  RoomEvent.AudioPlaybackStatusChanged,
  RoomEvent.ConnectionStateChanged,
  RoomEvent.ParticipantConnected,
  RoomEvent.ParticipantDisconnected,
  RoomEvent.TrackMuted,
  RoomEvent.TrackPublished,
  RoomEvent.TrackSubscribed,
  RoomEvent.TrackUnmuted,
  RoomEvent.TrackUnpublished,
  RoomEvent.TrackUnsubscribed,
] as const;

/** The pauses between attempts, in milliseconds. They add up to about the time for which the server waits for a participant. */
const reconnectPolicy = new DefaultReconnectPolicy([0, 300, 1_200, 2_500, 4_000, 4_000, 4_000]);

export const canEncrypt = (): boolean => isE2EESupported();

/** MediaRoom is one connection to LiveKit. It publishes what is captured, and plays the others' sound. */
export class MediaRoom {
  private readonly room: Room;
  private readonly encryption: { keyProvider: ExternalE2EEKeyProvider; worker: Worker } | undefined;
  private readonly published = new Map<Source, MediaStreamTrack>();
  private readonly distrusted = new Set<string>();
  private publishing = Promise.resolve();
  private closed = false;

  constructor(
    private readonly access: CallAccess,
    private readonly capture: Capture,
    private readonly listener: Listener,
  ) {
    if (access.key) {
      const worker = new Worker(new URL("./call-worker.js", import.meta.url), { type: "module" });
      this.encryption = { keyProvider: new ExternalE2EEKeyProvider(), worker };
    }
    this.room = new Room({
      adaptiveStream: true,
      dynacast: true,
      disconnectOnPageLeave: false, // it acts on beforeunload, which a download link fires too
      stopLocalTrackOnUnpublish: false,
      encryption: this.encryption,
      reconnectPolicy,
    });
    for (const event of changes) this.room.on(event, () => this.update());
    this.room.on(RoomEvent.TrackSubscribed, (track, _, from) => {
      if (track.kind === Track.Kind.Audio && this.trusts(from)) track.attach();
    });
    this.room.on(RoomEvent.TrackUnsubscribed, (track) => track.detach());
    this.room.on(RoomEvent.Reconnected, () => this.publish());
  }

  async connect(): Promise<void> {
    const { url, token, key } = this.access;
    if (key) {
      await this.encryption!.keyProvider.setKey(key);
      await this.room.setE2EEEnabled(true);
    }
    if (this.closed) return;
    await this.room.connect(url, token, { autoSubscribe: !key, maxRetries: 0 });
    this.room.on(RoomEvent.Disconnected, (reason) => {
      if (!this.closed) this.listener.lost(reason === DisconnectReason.DUPLICATE_IDENTITY);
    });
    this.applySpeaker();
    this.publish();
    this.update();
  }

  close(): void {
    this.closed = true;
    void this.room.disconnect(false).finally(() => this.encryption?.worker.terminate());
  }

  get connected(): boolean {
    return this.room.state === ConnectionState.Connected;
  }

  /** Whether the connection has failed, and LiveKit's client tries to restore it. */
  get reconnecting(): boolean {
    return this.room.state === ConnectionState.Reconnecting || this.room.state === ConnectionState.SignalReconnecting;
  }

  get speaking(): boolean {
    return this.room.localParticipant.isSpeaking;
  }

  /** Whether the browser plays no sound until a click calls `startSound`. */
  get soundBlocked(): boolean {
    return !this.room.canPlaybackAudio;
  }

  startSound(): void {
    this.room.startAudio().catch(() => undefined); // the button stays
  }

  /** Plays through the speaker that the user has chosen, if it is still there. */
  applySpeaker(): void {
    const device = kept.get("call.speaker");
    if (device) this.room.switchActiveDevice("audiooutput", device).catch(() => undefined);
  }

  others(): Participant[] {
    return [...this.room.remoteParticipants.values()].map((p) => {
      const video = (source: Track.Source) => {
        const publication = p.getTrackPublication(source);
        return this.trusts(p) && !publication?.isMuted ? publication?.track : undefined;
      };
      return {
        identity: p.identity,
        user: p.name ?? "",
        speaking: p.isSpeaking,
        muted: !p.isMicrophoneEnabled,
        camera: video(sources.camera),
        screen: video(sources.screen),
      };
    });
  }

  /** Brings the publications in line with what is captured. */
  publish(): void {
    this.publishing = this.publishing.then(async () => {
      const all = Object.keys(sources) as Source[];
      await Promise.all(all.map((source) => this.publishSource(source)));
    });
  }

  private async publishSource(source: Source): Promise<void> {
    if (this.closed || !this.connected) return;
    const me = this.room.localParticipant;
    const track = this.capture.tracks.get(source);
    const muted = () => source === "microphone" && this.capture.muted;
    let publication: LocalTrackPublication | undefined = me.getTrackPublication(sources[source]);
    try {
      if (publication?.track && this.published.get(source) !== track) {
        await me.unpublishTrack(publication.track, false);
        publication = undefined;
      }
      // Publishing enables a track, so a muted one waits.
      if (track && !publication && !muted()) {
        this.published.set(source, track);
        publication = await me.publishTrack(track, { source: sources[source] });
      }
      if (publication && publication.isMuted !== muted()) await (muted() ? publication.mute() : publication.unmute());
    } catch {
      if (!this.closed && this.connected && track?.readyState === "live") this.listener.unpublishable(source);
    }
  }

  /** LiveKit plays unencrypted tracks in an encrypted room, and one such track turns decryption off for its whole participant. */
  private trusts(participant: RemoteParticipant): boolean {
    if (!this.encryption) return true;
    const publications = [...participant.trackPublications.values()];
    if (publications.some(({ trackInfo }) => trackInfo?.encryption !== Encryption_Type.GCM)) this.distrusted.add(participant.identity);
    return !this.distrusted.has(participant.identity);
  }

  private update(): void {
    if (this.closed) return;
    for (const participant of this.encryption ? this.room.remoteParticipants.values() : []) {
      const trusted = this.trusts(participant);
      for (const publication of participant.trackPublications.values()) {
        if (!trusted) publication.track?.detach();
        if (publication.isDesired !== trusted) publication.setSubscribed(trusted);
      }
    }
    this.listener.changed();
  }
}
