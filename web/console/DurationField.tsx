const durations = { "1 hour": 1, "1 day": 24, "7 days": 168, "30 days": 720 };

/** Asks how long a ban, a silence or a suspension lasts. */
export function DurationField({ permanent }: { permanent?: boolean }) {
  return (
    <label class="wide">
      Duration
      <select name="hours">
        {permanent && <option value="0">Until it is lifted</option>}
        {Object.entries(durations).map(([name, hours]) => (
          <option key={name} value={hours}>
            {name}
          </option>
        ))}
      </select>
    </label>
  );
}

/** Returns the request body for the chosen duration. */
export function endOf(values: FormData): { until: Date } | undefined {
  const hours = Number(values.get("hours"));
  return hours ? { until: new Date(Date.now() + hours * 3_600_000) } : undefined;
}
