/** A process that sweeps the command lines which `main.ts` sends it, and reports on each. */

import { textOf } from '../../../../src/base/errors/text.ts';
import { parseOnce } from '../../everything/simulated/parse-once.ts';
import { makeRepeatable } from '../../everything/simulated/repeatable.ts';
import { SWEPT_LINES } from './lines.ts';
import { shareCharts } from './shared-charts.ts';
import { type LineReport, type SweepOptions, sweepLine } from './sweep.ts';

export interface SweepOrder extends SweepOptions {
  readonly title: string;
}

export interface SweepResult extends LineReport {
  readonly cpuMs: number;
  readonly heapBytes: number;
}

/** In a real process, an error that nothing catches ends the node. */
const uncaught = new Set<string>();
for (const event of ['unhandledRejection', 'uncaughtException']) {
  process.on(event, (error: Error) => uncaught.add(`nothing has caught ${error.stack ?? error}`));
}

async function sweepOrderedLine({ title, ...options }: SweepOrder): Promise<LineReport> {
  const swept = SWEPT_LINES.find((one) => one.title === title);
  if (swept === undefined) throw new Error('the sweep has no such line');
  parseOnce();
  const build = () => {
    makeRepeatable(1);
    return swept.build();
  };
  return sweepLine({ ...swept, build }, options);
}

shareCharts();
process.on('message', async (order: SweepOrder) => {
  const began = process.cpuUsage();
  uncaught.clear();
  const report = await sweepOrderedLine(order).catch((error: unknown) => ({
    steps: 0,
    faults: [],
    findings: [textOf(error)],
  }));
  const { user, system } = process.cpuUsage(began);
  const findings = [...report.findings, ...uncaught];
  const cost = { cpuMs: (user + system) / 1000, heapBytes: process.memoryUsage().heapUsed };
  process.send?.({ ...report, findings, ...cost } satisfies SweepResult);
});
process.on('disconnect', () => process.exit());
process.send?.(SWEPT_LINES.map(({ title }) => title));
