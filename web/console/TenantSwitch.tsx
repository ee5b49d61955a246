import { useState } from "preact/hooks";
import { go, link } from "./route.ts";
import { TenantField } from "./TenantField.tsx";

interface Props {
  current: string;
  screen: string;
  onTenant: (tenant: string) => void;
}

/** Shows the tenant of a key for all tenants, and changes it. */
export function TenantSwitch({ current, screen, onTenant }: Props) {
  const [typed, setTyped] = useState("");
  function submit(event: Event) {
    event.preventDefault();
    go(link(screen)); // the same ID or name would be somebody else there
    onTenant(typed);
  }
  return (
    <form class="tenant" onSubmit={submit}>
      <strong>Tenant {current}</strong>
      <TenantField label="Other tenant" value={typed} onInput={setTyped} />
      <button>Switch</button>
    </form>
  );
}
