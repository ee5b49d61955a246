import { useEffect, useState } from "react";
import { visitRoom, type RoomVisit, type RoomVisitState } from "@parleychat/client";
import { useProvided } from "../state/live.ts";

/** The result of `useRoom`. */
export interface RoomState extends RoomVisitState {
  /** Joins again after a refusal, a removal or leaving. */
  readonly join: () => void;
}

/** Keeps the user in a public room while the component is mounted. Afterwards they leave, unless they followed it before. */
export function useRoom(externalId: string | null | undefined): RoomState {
  const client = useProvided()?.client;
  const [attempt, setAttempt] = useState(0);
  const [state, setState] = useState<RoomVisitState>({});
  useEffect(() => {
    if (!client || !externalId) return;
    let visit: RoomVisit | undefined;
    const open = () => {
      visit ??= visitRoom(client, externalId, setState);
    };
    const close = () => {
      void visit?.close();
      visit = undefined;
    };
    const timer = setTimeout(open); // not now, because Strict Mode ends the first effect at once
    const page = globalThis.document?.defaultView;
    page?.addEventListener("pagehide", close);
    page?.addEventListener("pageshow", open);
    return () => {
      clearTimeout(timer);
      page?.removeEventListener("pagehide", close);
      page?.removeEventListener("pageshow", open);
      close();
      setState({});
    };
  }, [client, externalId, attempt]);
  return { ...state, join: () => setAttempt(attempt + 1) };
}
