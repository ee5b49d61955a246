const tenantMax = 2 ** 32 - 1;

interface Props {
  label?: string;
  value: string;
  onInput: (value: string) => void;
}

/** Takes a tenant's number. Its form cannot be submitted with anything else. */
export function TenantField({ label = "Tenant", value, onInput }: Props) {
  function input(field: HTMLInputElement) {
    const valid = /^(0|[1-9]\d*)$/.test(field.value) && Number(field.value) <= tenantMax;
    field.setCustomValidity(valid ? "" : `Enter a number from 0 to ${tenantMax}, without leading zeros.`);
    onInput(field.value);
  }
  return (
    <label>
      {label}
      <input inputMode="numeric" required autocomplete="off" value={value} onInput={(e) => input(e.currentTarget)} />
    </label>
  );
}
