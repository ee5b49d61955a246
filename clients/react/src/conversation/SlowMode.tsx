import { useSlowMode } from "./use-slow-mode.ts";

/** SlowMode counts down to the user's next message. It blocks nothing: an early message waits in the outbox. */
export function SlowMode({ seconds, until }: { seconds: number; until: Date | undefined }) {
  const text = useSlowMode(seconds, until);
  return (
    <p className="slow-mode" role="timer">
      {text}
    </p>
  );
}
