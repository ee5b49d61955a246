import { duration, number } from "./format.ts";

/** Returns the next 1, 2 or 5 times a power of ten. */
function ceiling(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(Math.max(value, 1)));
  return unit * ([1, 2, 5].find((step) => step * unit >= value) ?? 10);
}

/** A line chart of the last `span` milliseconds, with the newest point on the right. */
export function Chart({ title, span, points }: { title: string; span: number; points: { at: number; value: number }[] }) {
  const last = points.at(-1);
  const peak = Math.max(0, ...points.map((p) => p.value)),
    top = ceiling(peak);
  const x = (at: number) => 100 - (100 * ((last?.at ?? at) - at)) / span;
  const line = points.map(({ at, value }) => `${x(at)},${100 - (100 * value) / top}`).join(" ");
  return (
    <section class="card chart">
      <h2>{title}</h2>
      <p class="value">{last ? number(last.value) : "–"}</p>
      <p class="axis">{number(top)}</p>
      <svg viewBox="0 0 100 100" preserveAspectRatio="none" role="img" aria-label={`${title}: peak ${number(peak)}`}>
        <path class="grid" d="M0 0H100M0 50H100M0 100H100" />
        {points[0] && <polygon points={`${x(points[0].at)},100 ${line} 100,100`} />}
        <polyline points={line} />
      </svg>
      <p class="axis">
        <span>{duration(span / 1000)} ago</span>
        <span>now</span>
      </p>
    </section>
  );
}
