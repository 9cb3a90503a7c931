// A host gets a new address while calls go to and from it. Both hosts are network namespaces within
// a user namespace, so the test needs no root, and no packet leaves them.

import { execFileSync, spawnSync } from 'node:child_process';
import { readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { figure, type Program, skipLoudly, until } from '../program.ts';
import { type Host, Hosts, READY_MS } from '../started-nodes.ts';

const CAN_RUN = spawnSync('unshare', ['-rn', 'sh', '-c', 'ip link && nsenter -V']).status === 0;
if (!CAN_RUN) skipLoudly('a new address of a host', 'it needs user namespaces, nsenter and ip');

const [HUB, OLD, NEW] = ['192.168.1.1', '192.168.1.50', '192.168.1.51'];
const HUB_6 = '2001:db8::1';
const RETURN_MS_MAX = 60_000;
const SERVE = 'http.createServer((_, reply) => reply.end("hello")).listen(9090, "127.0.0.1")';

async function pidOf({ child: { pid } }: Program): Promise<string> {
  await until('the namespace', READY_MS, () => readlinkSync(`/proc/${pid}/exe`).endsWith('/sleep'));
  return `${pid}`;
}

async function twoHosts() {
  const hosts = new Hosts();
  onTestFinished(() => hosts.close());
  const enter = (pid: string) => ['nsenter', '--preserve-credentials', '-U', '-n', '-t', pid];
  const shell = (pid: string, script: string) =>
    execFileSync('env', [...enter(pid), 'sh', '-ec', script]);
  const first = await pidOf(hosts.host('outside').launch(['unshare', '-rn', 'sleep', 'infinity']));
  const east = hosts.host('east', enter(first));
  const second = await pidOf(east.launch(['unshare', '-n', 'sleep', 'infinity']));
  shell(
    first,
    `ip link set lo up; ip link add lan type veth peer name eth0 netns ${second}
     ip address add ${HUB}/24 dev lan; ip link set lan up`,
  );
  const lease = (address: string) =>
    shell(second, `ip address flush dev eth0; ip address add ${address}/24 dev eth0`);
  shell(second, 'ip link set lo up; ip link set eth0 up');
  lease(OLD);
  const addLine = () => {
    shell(
      first,
      `ip link add air type veth peer name wlan0 netns ${second}
       ip address add 192.168.2.1/24 dev air; ip link set air up`,
    );
    shell(
      second,
      `ip address add 192.168.2.50/24 dev wlan0; ip link set wlan0 up
       ip route add default via 192.168.2.1 metric 600`,
    );
  };
  const unplug = () => shell(second, 'ip address flush dev eth0');
  /** Leaves the shop with one address of IPv6, and none of IPv4. */
  const delegate = (prefix: string) => {
    shell(
      first,
      `ip address replace ${HUB_6}/128 dev lan nodad; ip address add ${prefix}::1/64 dev lan nodad`,
    );
    shell(
      second,
      `ip address flush dev eth0 scope global; ip address add ${prefix}::50/64 dev eth0 nodad
       ip -6 route replace default via ${prefix}::1`,
    );
  };
  return { delegate, east, shop: hosts.host('shop', enter(second)), lease, addLine, unplug };
}

function untilAnswers(host: Host, url: string, text: string, limitMs: number): Promise<void> {
  return until(`"${text}" from ${url}`, limitMs, async () => {
    const { lines, ended } = host.launch(['curl', '-sm3', '--noproxy', '*', '-w', '\\n', url]);
    await ended;
    return lines.join().includes(text);
  });
}

test.skipIf(!CAN_RUN).each([
  ['a site', '-untrusted shop', '', 'shop'],
  ['a site with two lines', '-untrusted shop', ` -address=${OLD}`, 'shop'],
  ['a spoke', '-trusted shop', ` -address=${OLD}`, 'shop'],
  ['a client agent', '-client shop-1', ` -address=${OLD}`, 'east'],
])(
  'calls to and from %s return within a minute',
  { timeout: 5 * READY_MS },
  async (what, kind, flags, datacenter) => {
    const { east, shop, lease, addLine, unplug } = await twoHosts();
    const hasTwoLines = what.endsWith('two lines');
    if (hasTwoLines) addLine();
    await east.start(`-datacenter=east -node=east-1 -address=${HUB} -wan-address=${HUB}:8443`);
    const token = `-token=${east.managementToken()}`;
    const invitation = await east.output(`federation invite ${token} ${kind}`);
    const node = await shop.start(`-join=${invitation} -node=shop-1${flags}`);
    const isSite = kind.includes('untrusted');
    const [atShop, atEast, rights] = isSite ? ['@shop', '@east', ''] : ['', '', ` ${token}`];
    for (const host of [east, shop]) host.launch([process.execPath, '-e', SERVE]);
    await east.output(`expose -allow=till${atShop} app 9090`);
    await shop.output(`reach${rights} -as=till app.east 9191`);
    await shop.output(`expose${rights} -allow=office${atEast} stock 9090`);
    await east.output(`reach -as=office stock.${datacenter} 9191`);
    const untilCalls = (limitMs: number) =>
      Promise.all(
        [east, shop].map((host) => untilAnswers(host, '127.0.0.1:9191', 'hello', limitMs)),
      );
    await untilCalls(READY_MS);

    if (hasTwoLines) unplug();
    else lease(NEW);
    const beganMs = Date.now();
    const starts = () => node.lines.filter((line) => line.includes('"msg":"ready"')).length;
    await until('the second start', RETURN_MS_MAX, () => starts() === 2);
    await untilCalls(RETURN_MS_MAX - (Date.now() - beganMs));
    figure(
      `from the new address of ${what} until calls work both ways: ${Date.now() - beganMs} ms`,
    );
    node.child.kill('SIGTERM');
    expect((await node.ended).code).toBe(0);
  },
);

test.skipIf(!CAN_RUN)(
  'a site with only IPv6 joins without -address, and calls again after a new prefix',
  { timeout: 5 * READY_MS },
  async () => {
    const { east, shop, delegate } = await twoHosts();
    delegate('2001:db8:1');
    await east.start(`-datacenter=east -node=east-1 -address=${HUB} -wan-address=[${HUB_6}]:8443`);
    const invitation = await east.output(
      `federation invite -token=${east.managementToken()} -untrusted shop`,
    );
    await shop.start(`-join=${invitation} -node=shop-1`);
    east.launch([process.execPath, '-e', SERVE]);
    await east.output('expose -allow=till@shop app 9090');
    await shop.output('reach -as=till app.east 9191');
    await untilAnswers(shop, '127.0.0.1:9191', 'hello', READY_MS);
    delegate('2001:db8:2');
    await untilAnswers(shop, '127.0.0.1:9191', 'hello', 2 * RETURN_MS_MAX);
  },
);

test.skipIf(!CAN_RUN)(
  'a lone server of `agent` keeps its data, and publishes its new address',
  { timeout: 3 * READY_MS },
  async () => {
    const { east, shop, lease } = await twoHosts();
    const settings = { server: true, bootstrap: true, data_dir: 'data', client_addr: '0.0.0.0' };
    writeFileSync(join(shop.folder, 'agent.json'), JSON.stringify(settings));
    shop.background('agent -config-file=agent.json');
    await untilAnswers(east, `${OLD}:8500/v1/catalog/nodes`, OLD, READY_MS);
    await shop.output('kv put greeting hello');
    lease(NEW);
    await untilAnswers(east, `${NEW}:8500/v1/catalog/nodes`, `"Address":"${NEW}"`, RETURN_MS_MAX);
    expect(await shop.output('kv get greeting')).toBe('hello');
    expect(await shop.output('operator raft list-peers')).toContain(`${NEW}:8300`);
  },
);
