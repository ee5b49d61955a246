import type { ComponentChildren } from "preact";

interface Props<T> {
  label: string;
  rows: T[];
  empty: string;
  /** Each column's heading and cell. On a phone, a row becomes a card. */
  columns: Record<string, (row: T) => ComponentChildren>;
}

export function Table<T>({ label, rows, empty, columns }: Props<T>) {
  if (rows.length === 0) return <p class="card empty">{empty}</p>;
  return (
    <table aria-label={label}>
      <thead>
        <tr>
          {Object.keys(columns).map((name) => (
            <th key={name} scope="col">
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row, i) => (
          <tr key={i}>
            {Object.entries(columns).map(([name, cell]) => (
              <td key={name} data-label={name}>
                <div>{cell(row)}</div>
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
