import { printable } from '../base/text/printable.ts';

/** A longer cell shifts only the rest of its own row. Otherwise one word of a site would fill every row. */
const WIDTH_MAX = 512;

/** Text tables as Consul's tools print them: two spaces between columns, no trailing spaces. */
export function columns(
  table: readonly (readonly string[])[],
  paint: (cell: string, column: number) => string = (cell) => cell,
): string {
  // Escapes line breaks, so that one name cannot look like two rows.
  const rows = table.map((row) => row.map(printable));
  const widths: number[] = [];
  for (const row of rows) {
    row.forEach((cell, column) => {
      if (cell.length <= WIDTH_MAX) widths[column] = Math.max(widths[column] ?? 0, cell.length);
    });
  }
  return rows
    .map((row) =>
      row
        .map((cell, column) =>
          paint(column === row.length - 1 ? cell : cell.padEnd(widths[column] ?? 0), column),
        )
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}
