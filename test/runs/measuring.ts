/** What the configurations of vitest add when `MOBIUS_TIMES` asks for the cost of each file. */

export const MEASURING = process.env['MOBIUS_TIMES']
  ? { setupFiles: ['./test/runs/file-cost.ts'], reporters: ['./test/runs/times-reporter.ts'] }
  : { setupFiles: [], reporters: [] };
