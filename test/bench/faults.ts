/**
 * How long a federation takes to recover from faults, and how soon a new datacenter is part of it.
 * Every scenario is played with our servers and, with `CONSUL_BIN_NEW`, with Consul's, in turns, behind
 * the same gateways.
 *
 *     npm run bench -- faults --only joining,gateway-replaced --rounds 3
 *
 * `--multiplier 5` is the default setting of an agent; `--limit 60` is the longest wait for
 * recovery in seconds; `--programs mobius` leaves out Consul; `--logs FOLDER` keeps the logs of the
 * servers.
 */

import { parseArgs } from 'node:util';
import { setup as build } from '../interop/build.ts';
import { benchConsulPeer, pathOr } from '../interop/peers/find.ts';
import { type Measured, scenarios } from './faults/scenarios.ts';
import { type Row, tableOf } from './faults/table.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: Object.keys(scenarios).join(',') },
    rounds: { type: 'string', default: '1' },
    multiplier: { type: 'string', default: '1' },
    limit: { type: 'string', default: '60' },
    programs: { type: 'string', default: 'consul,mobius' },
    logs: { type: 'string' },
  },
});
const names = values.only.split(',');
const programs = values.programs.split(',');
const unknown = [
  ...names.filter((name) => !(name in scenarios)),
  ...programs.filter((name) => name !== 'consul' && name !== 'mobius'),
];
if (unknown.length > 0) {
  const known = Object.keys(scenarios).join(', ');
  process.stderr.write(`unknown: ${unknown.join(', ')}; scenarios are ${known}\n`);
  process.exit(1);
}
// The servers end only if this process exits normally.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));

build();
const consul = programs.includes('consul') ? pathOr("Consul's figures", benchConsulPeer()) : null;
const rows: Row[] = [];
for (const name of names) rows.push(await measure(name));
process.stdout.write(`\nseconds, median (range)\n${tableOf(rows)}`);

async function measure(name: string): Promise<Row> {
  const title = scenarios[name]?.title ?? name;
  const row = { title, consul: [] as Measured[], mobius: [] as Measured[] };
  for (let round = 1; round <= Number(values.rounds); round += 1) {
    if (consul !== null) row.consul.push(await play(name, `consul ${round}`, consul));
    if (programs.includes('mobius')) row.mobius.push(await play(name, `mobius ${round}`, null));
  }
  return row;
}

/** Plays one scenario once; one that fails is reported and has no figures. */
async function play(name: string, who: string, path: string | null): Promise<Measured> {
  const options = {
    consul: path,
    raftMultiplier: Number(values.multiplier),
    limitMs: Number(values.limit) * 1000,
    logs: values.logs,
  };
  const measured = await scenarios[name]?.play(options).catch((error: Error) => {
    process.exitCode = 1;
    process.stderr.write(`${name}, ${who}: ${error.message}\n`);
  });
  const figures = [...(measured ?? [])].map(
    ([direction, seconds]) => `${direction} ${seconds?.toFixed(2) ?? 'never'}`,
  );
  if (figures.length > 0) process.stdout.write(`${name}, ${who}: ${figures.join(', ')}\n`);
  return measured ?? new Map();
}
