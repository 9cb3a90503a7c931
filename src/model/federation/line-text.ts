/** The words for the bytes on a line, which commands and the page share. The page loads this file, so it imports nothing. */

export const LINE_TITLES = ['Calls', 'Backups', 'Upkeep', 'Total'] as const;
export const LINE_METHOD =
  'Both directions are counted, with an estimate of the headers of TLS, TCP and IP.';

interface Line {
  readonly Counted?: Readonly<Record<'Calls' | 'Backups' | 'Upkeep', number>> | null | undefined;
  readonly Gaps: readonly string[] | null;
}

const UNITS = ['kB', 'MB', 'GB', 'TB'];

/** In powers of 1,000, as carriers count. */
function describeBytes(bytes: number): string {
  if (bytes === 0) return '0';
  const at = UNITS.findIndex((_, index) => bytes < 999.95 * 1000 ** (index + 1));
  const unit = at < 0 ? UNITS.length - 1 : at;
  return `${(bytes / 1000 ** (unit + 1)).toFixed(1)} ${UNITS[unit]}`;
}

export function sumLine({ Counted }: Line): number {
  return Counted ? Counted.Calls + Counted.Backups + Counted.Upkeep : 0;
}

/** The text below one of `LINE_TITLES`. */
export function describeLineCell(line: Line, title: (typeof LINE_TITLES)[number]): string {
  if (!line.Counted) return 'unknown';
  if (title !== 'Total') return describeBytes(line.Counted[title]);
  return `${line.Gaps?.length ? 'at least ' : ''}${describeBytes(sumLine(line))}`;
}

/** Each sentence once, however many places it concerns. */
export function listLineGaps(lines: readonly Line[]): readonly string[] {
  return [...new Set(lines.flatMap(({ Gaps }) => Gaps ?? []))];
}
