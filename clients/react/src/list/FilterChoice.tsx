import type { ReactNode } from "react";
import { Icon } from "../ui/Icon.tsx";

/** FilterChoice is an item in the menu of a FilterChip. */
export function FilterChoice({ chosen, choose, children }: { chosen: boolean; choose: () => void; children: ReactNode }) {
  return (
    <button aria-pressed={chosen} onClick={choose}>
      {children}
      {chosen && <Icon name="check" />}
    </button>
  );
}
