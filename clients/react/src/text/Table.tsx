import type { Block, Inline } from "@parleychat/client/text";
import { t } from "../base/i18n.ts";
import { renderInlines } from "./blocks.tsx";

interface Props {
  table: Extract<Block, { type: "table" }>;
  matches: readonly string[];
}

/** Table scrolls sideways, also by keyboard, if it is wider than its message. */
export function Table({ table: { align, rows }, matches }: Props) {
  const cells = (row: readonly (readonly Inline[])[], header: boolean) =>
    row.map((content, i) => {
      const Cell = header && content.length > 0 ? "th" : "td";
      return (
        <Cell key={i} data-align={align[i]}>
          {renderInlines(content, matches)}
        </Cell>
      );
    });
  return (
    <div className="text-table" role="group" aria-label={t("Table")} tabIndex={0}>
      <table>
        <thead>
          <tr>{cells(rows[0]!, true)}</tr>
        </thead>
        <tbody>
          {rows.slice(1).map((row, i) => (
            <tr key={i}>{cells(row, false)}</tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
