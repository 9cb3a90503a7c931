/**
 * What an idle untrusted site costs its hub, beside an idle spoke. Three hubs of `start` run at the same
 * time: one alone, one with spokes, and one with sites. Each shares one key with all that have joined it.
 * A figure is that of a hub with its child processes, less that of the lone hub, for each member.
 * `idle-places` has what such places cost themselves.
 *
 *     npm run bench -- idle-sites [--members 5] [--settle 90] [--seconds 120]
 *
 * `--settle` is how many seconds they are left alone before the measurement.
 */

import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { setup as build } from '../interop/build.ts';
import { NETWORK, pause, until } from '../interop/program.ts';
import { Hosts, READY_MS } from '../interop/started-nodes.ts';
import { cpuNs, listFamily, residentMib, wakeUps } from './gossip/usage.ts';

const { values } = parseArgs({
  options: {
    members: { type: 'string', default: '5' },
    settle: { type: 'string', default: '90' },
    seconds: { type: 'string', default: '120' },
  },
});
const [MEMBERS, SECONDS] = [Number(values.members), Number(values.seconds)];
const hosts = new Hosts();

async function hubWith(group: number, members: number, invitation: string) {
  const [hub, address, port] = [hosts.host(`hub-${group}`), `${NETWORK}.${group}`, 8440 + group];
  const gateway = `${address}.1:${port}`;
  const { child } = await hub.start(
    `-datacenter=hub -address=${address}.1 -gateway-address=${gateway} -wan-address=${gateway}`,
  );
  for (let at = 1; at <= members; at++) {
    const join = await hub.output(`federation invite ${invitation}shop-${at}`);
    await hosts.host(`shop-${group}-${at}`).start(`-join=${join} -address=${address}.${10 + at}`);
  }
  await hub.output('kv share prices/ shop-*');
  /** A member that has dropped out would be cheap. */
  const allFollow = async (price: number): Promise<void> => {
    await hub.output(`kv put prices/milk ${price}`);
    const areCurrent = async () =>
      ((await hub.output('kv shares')).match(/ current /g) ?? []).length === members;
    await until(`the price in all members of hub ${group}`, READY_MS, areCurrent);
  };
  await allFollow(1);
  return { pid: child.pid ?? 0, allFollow };
}

async function idleCost({ pid }: Awaited<ReturnType<typeof hubWith>>) {
  const pids = listFamily(pid);
  const sum = (read: (one: number) => number) => pids.reduce((all, one) => all + read(one), 0);
  const [beganNs, woken] = [sum(cpuNs), sum(wakeUps)];
  await pause(SECONDS * 1_000);
  return new Map([
    ['CPU, ms a second', (sum(cpuNs) - beganNs) / 1e6 / SECONDS],
    ['Wake-ups a second', (sum(wakeUps) - woken) / SECONDS],
    ['Resident MiB', sum(residentMib)],
  ]);
}

build();
try {
  const hubs = [
    await hubWith(1, 0, ''),
    await hubWith(2, MEMBERS, '-trusted '),
    await hubWith(3, MEMBERS, '-untrusted '),
  ];
  await pause(Number(values.settle) * 1_000);
  const [alone, ...others] = await Promise.all(hubs.map(idleCost));
  for (const hub of hubs) await hub.allFollow(2);
  console.log(`| An idle hub with ${MEMBERS} members | Alone | For each spoke | For each site |`);
  console.log('| --- | ---: | ---: | ---: |');
  for (const [row, base] of alone ?? []) {
    const each = others.map((one) => ((one.get(row) ?? Number.NaN) - base) / MEMBERS);
    console.log(
      `| ${[row, ...[base, ...each].map((one) => Number(one.toPrecision(3)))].join(' | ')} |`,
    );
  }
  console.log(`\nLoad: ${loadavg()[0]?.toFixed(1)}`);
} finally {
  await hosts.close();
}
