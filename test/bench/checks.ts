/**
 * A thousand checks of mixed kinds on one agent, each every 10 s: how late they run, and what that
 * costs. With `CONSUL_BIN_NEW` Consul is measured too, in the same run.
 *
 *     npm run bench -- checks
 *
 * `MOBIUS_BENCH_CHECKS` (default 1000) is the number of checks, `MOBIUS_BENCH_LOAD_S` (default 40)
 * the measured time in seconds.
 */

import { setup as build } from '../interop/build.ts';
import { benchConsulPeer, pathOr } from '../interop/peers/find.ts';
import { pause, temporaryFolder } from '../interop/program.ts';
import { leaderOf } from '../interop/raft-group.ts';
import { consulServer, ourServer, serverName } from '../interop/raft-server.ts';
import { CheckTargets } from './checks/targets.ts';
import { cpuNs, residentMib } from './gossip/usage.ts';

const CHECKS = Number(process.env['MOBIUS_BENCH_CHECKS'] ?? 1_000);
const LOAD_MS = Number(process.env['MOBIUS_BENCH_LOAD_S'] ?? 40) * 1_000;
const INTERVAL_MS = 10_000;
/** By then each check has run once, wherever in its interval it began. */
const WARM_UP_MS = 12_000;
const LEADER_LIMIT_MS = 60_000;
const GROUP = 33;

async function measure(title: string, number: number, starter: typeof ourServer): Promise<void> {
  const temporary = temporaryFolder();
  const targets = await CheckTargets.open(temporary.path, CHECKS);
  const checks = targets.checks.map((check) => ({ ...check, interval: `${INTERVAL_MS}ms` }));
  const settings = { bootstrap: true, enable_local_script_checks: true, checks };
  const server = starter(temporary.path, serverName(GROUP, number), settings);
  try {
    server.up();
    await leaderOf([server], LEADER_LIMIT_MS);
    await pause(WARM_UP_MS);
    const pid = server.pid as number;
    const [cpuBefore, from] = [cpuNs(pid), performance.now()];
    targets.begin();
    await pause(LOAD_MS);
    const cpuShare = (cpuNs(pid) - cpuBefore) / 1e6 / (performance.now() - from);
    const late = targets.gapsMs().map((gapMs) => gapMs - INTERVAL_MS);
    const memory = residentMib(pid).toFixed(0);
    tell(`${title}: ${late.length} runs of ${CHECKS} checks`);
    tell(`  late by at most ${at(late, 1)} ms, 99 % by ${at(late, 0.99)} ms or less`);
    tell(`  ${(100 * cpuShare).toFixed(1)} % of a core, ${memory} MiB`);
  } finally {
    await server.kill();
    targets.close();
    temporary.remove();
  }
}

function at(values: readonly number[], share: number): string {
  const sorted = [...values].sort((a, b) => a - b);
  return (sorted[Math.ceil(share * sorted.length) - 1] ?? Number.NaN).toFixed(0);
}

function tell(line: string): void {
  process.stdout.write(`${line}\n`);
}

build();
await measure('mobius', 1, ourServer);
const consul = pathOr("Consul's figures", benchConsulPeer());
if (consul !== null) {
  await measure('Consul', 2, (folder, name, more) => consulServer(consul, folder, name, more));
}
