// The public types of voice and video calls. See docs/features/calls.md.
import type { ConversationId, Failure, UserId } from "./api.js";

/** How far a call has come. `moved` means that it has ended, and that its participants continue in a later message's call. */
export type CallStatus = "ringing" | "active" | "missed" | "declined" | "ended" | "moved";

/** A call as the history shows it. */
export interface CallSummary {
  readonly status: CallStatus;
  /** Whether it was started as a video call. */
  readonly video: boolean;
  /** The first 20 users who have joined it, including those who have left. */
  readonly users: readonly UserId[];
  /** Whether the user has joined it, on any device. */
  readonly joined: boolean;
  /** Whether the user has declined it, on any device. */
  readonly declined: boolean;
  /**
   * The time from the answer to the end. Absent until it has ended, and if nobody answered.
   * @remarks In seconds.
   */
  readonly duration?: number;
  /** The sequence of the moved call that it continues. */
  readonly follows?: number;
}

/** A call for which this device should ring. */
export interface IncomingCall {
  readonly conversation: ConversationId;
  readonly seq: number;
  readonly from: UserId;
  readonly video: boolean;
}

/** What LiveKit's SDK needs to connect. */
export interface CallAccess {
  readonly url: string;
  /** It is valid for 60 seconds. */
  readonly token: string;
  /** Set in an encrypted conversation. Pass it to LiveKit's key provider as a string, and subscribe only to encrypted tracks. */
  readonly key?: string;
}

/** The call that this client is in. */
export interface CurrentCall {
  readonly conversation: ConversationId;
  /** The sequence of its message, or 0 until that is known. It changes when the call moves. */
  readonly seq: number;
  /** Whether it was started as a video call. After a join, it is false until `access` is set. */
  readonly video: boolean;
  /** Whether a second user has joined. */
  readonly answered: boolean;
  /** Connect again whenever the token changes. Absent while the call starts or moves. */
  readonly access?: CallAccess;
  /** Set while a direct call rings for a user who is in another call. They can still answer. */
  readonly busy?: boolean;
}

/** How this client's last call ended. */
export interface EndedCall {
  readonly conversation: ConversationId;
  readonly status: CallStatus;
  /** Set if it could not start or continue. */
  readonly error?: Failure;
}

/** A snapshot of a client's calls. */
export interface CallState {
  /** Ring while this is not empty. */
  readonly incoming: readonly IncomingCall[];
  /** Turn the camera and the microphone off while this is absent. */
  readonly current?: CurrentCall;
  /** Absent during a call, and after the user has hung up. */
  readonly ended?: EndedCall;
}

/** Starts, answers and follows a client's calls. It handles no media. */
export interface Calls {
  /** It is the same object until something changes. */
  readonly state: CallState;
  /** Calls the listener after each change of `state`, and returns a function that unsubscribes. */
  readonly subscribe: (listener: () => void) => () => void;
  /** Calls a conversation, or joins its open call. Success leaves any other call. */
  start(id: ConversationId, options?: { readonly video?: boolean }): Promise<void>;
  /** Answers or joins a conversation's open call. Success leaves any other call. Fails with `too_late` if there is none. */
  join(id: ConversationId): Promise<void>;
  /** Stops the ringing on all of the user's devices, and ends a call that all have declined. */
  decline(id: ConversationId): Promise<void>;
  /** Hangs up. With `locally`, the server is not notified: use that when another tab has taken over. It never fails. */
  leave(options?: { readonly locally?: boolean }): Promise<void>;
  /** Call it when LiveKit has disconnected. The current call then gets a new `access`, or ends. It never fails. */
  rejoin(): Promise<void>;
}
