import { CallLayer } from "../calls/CallLayer.tsx";
import { useProvided } from "../state/live.ts";
import { Root, type StyleProps } from "./Root.tsx";

/**
 * Adds voice and video calls to the components of its provider. Render it once, where it stays mounted while the user navigates,
 * because unmounting it hangs up. It takes no space in the page.
 */
export function Calls(style: StyleProps) {
  const live = useProvided();
  return (
    <Root kind="part" {...style}>
      {live && <CallLayer />}
    </Root>
  );
}
