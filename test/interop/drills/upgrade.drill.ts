// Three datacenters that `start` of an earlier release has made are upgraded host by host under
// calls. Then they restore, expel a server, replace their secrets, and bring a lost one back.

import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { earlierMobiusPeer } from '../earlier-builds.ts';
import { pathOr } from '../peers/find.ts';
import { BUNDLE, figure, NETWORK, type Program, pause, until } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';
import { acceptsIdentity, forgedIn, identityOf } from '../stolen-directory.ts';

const earlier = pathOr('the upgrade of three datacenters', earlierMobiusPeer('58d3023a'));
const QUICK = { autopilot: { server_stabilization_time: '2s' }, retry_interval: '1s' };
const DATACENTERS = ['east', 'west', 'north'];

const hosts = new Hosts();
afterAll(() => hosts.close());

class Node {
  readonly name: string;
  readonly host;
  readonly address: string;
  readonly datacenter: string;
  #program: Program | undefined;

  constructor(name: string, datacenter: string, number: number) {
    this.name = name;
    this.datacenter = datacenter;
    this.host = hosts.host(name);
    this.address = `${NETWORK}.${81 + DATACENTERS.indexOf(datacenter)}.${number}`;
    writeFileSync(join(this.host.folder, 'quick.json'), JSON.stringify(QUICK));
  }

  async start(program: string, ...flags: readonly string[]): Promise<void> {
    await this.stop('SIGTERM');
    const words = [process.execPath, program, 'start', '-config-file=quick.json', ...flags];
    const started = this.host.launch(words);
    this.#program = started;
    await until(`the start of ${this.name}`, READY_MS, () =>
      started.lines.some((line) => line.includes('"msg":"ready"')),
    );
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.#program?.child.kill(signal);
    await this.#program?.ended;
  }

  get place(): readonly string[] {
    const gateway = this.name.startsWith('app') ? [] : [`-wan-address=${this.address}:8443`];
    return [`-node=${this.name}`, `-address=${this.address}`, ...gateway];
  }
}

test.skipIf(!earlier)('three datacenters of an earlier mobius', async () => {
  const [first, second, third, west, north, app] = [
    new Node('east-1', 'east', 1),
    new Node('east-2', 'east', 2),
    new Node('east-3', 'east', 3),
    new Node('west-1', 'west', 1),
    new Node('north-1', 'north', 1),
    new Node('app-1', 'east', 4),
  ] as const;
  const run = (line: string) => first.host.output(line);
  const untilPrints = (line: string, wanted: RegExp) =>
    until(`${line}: ${wanted}`, READY_MS, async () => {
      await pause(500);
      return wanted.test((await first.host.run(line)).stdout);
    });
  await first.start(earlier as string, '-datacenter=east', ...first.place);
  await run('snapshot save first.snap');
  for (const [node, what] of [
    [second, '-server east-2'],
    [third, '-server east-3'],
    [west, '-trusted west'],
    [north, '-trusted north'],
    [app, '-client app-1'],
  ] as const) {
    const invitation = await run(`federation invite ${what}`);
    await node.start(earlier as string, `-join=${invitation}`, ...node.place);
  }
  const headers = () => ({ 'X-Consul-Token': first.host.managementToken() });
  const untilWhole = async (voters: number): Promise<void> => {
    await untilPrints('operator raft list-peers', new RegExp(`( true [^]*){${voters}}`));
    await untilPrints('federation status', /^3 datacenters, all reach each other/m);
    for (const name of DATACENTERS)
      await untilReaches(app.address, name, first.host.managementToken());
  };
  await untilWhole(3);

  // A call counts unless it needs the one host that is being restarted.
  const written: string[] = [];
  const failures: string[] = [];
  const calls = { isOver: false, without: undefined as Node | undefined, count: 0 };
  const calling = (async () => {
    for (; !calls.isOver; await pause(100)) {
      calls.count += 1;
      const from = [app, west, north][calls.count % 3] as Node;
      const to = DATACENTERS[Math.floor(calls.count / 3) % 3];
      const path = `/v1/kv/calls/${calls.count}?dc=${to}`;
      const isAway = (node?: Node) => node === from || (node?.name === `${to}-1` && to !== 'east');
      if (isAway(calls.without)) continue;
      const request = { method: 'PUT', headers: headers(), body: '1' };
      const answer = await fetch(`http://${from.address}:8500${path}`, request).catch(() => null);
      const text = await answer?.text();
      if (answer?.ok) written.push(path);
      else if (!isAway(calls.without)) failures.push(`${calls.without?.name}: ${path}: ${text}`);
    }
  })();
  for (const node of [west, third, app, second, first, north]) {
    calls.without = node;
    await node.start(BUNDLE);
    await untilWhole(3);
  }
  calls.isOver = true;
  await calling;
  figure(`${written.length} writes, ${failures.length} failed:\n${failures.join('\n')}`);
  for (const path of written) {
    const answer = await fetch(`http://${first.address}:8500${path}&raw`, { headers: headers() });
    expect(await answer.text(), path).toBe('1');
  }
  // A call that is under way in a server when that stops ends with an error.
  expect.soft(failures.length).toBeLessThanOrEqual(3);

  await untilPrints('federation members', /^Node.*(\n\S+ +\S+ +member .*){4}\n$/);
  for (const name of ['west', 'north']) {
    await untilPrints(`federation members -datacenter=${name}`, /-1 +server +member/);
  }
  await run('snapshot restore first.snap');
  await west.start(BUNDLE);
  await untilWhole(3);

  const stolen = [identityOf(third.host), forgedIn(third.host, 'east', 'east-9')];
  expect(await run('federation expel -yes east-3')).not.toContain('has not confirmed');
  for (const { address } of [first, second, west, north]) {
    for (const identity of stolen) expect(await acceptsIdentity(address, identity)).toBe(false);
  }
  await app.start(BUNDLE);
  await untilWhole(2);

  const former = headers();
  expect(await run('federation rotate -yes')).toContain('The secrets are replaced');
  await untilWhole(2);
  const self = await fetch(`http://${west.address}:8500/v1/acl/token/self`, { headers: former });
  expect(self.status).toBe(403);

  const atWest = `-http-addr=${west.address}:8500 -token=${first.host.managementToken()}`;
  await run(`kv put ${atWest} kept west`);
  await run(`backup to ${atWest} north`);
  await west.stop('SIGKILL');
  const heir = new Node('west-2', 'west', 2);
  copyFileSync(join(first.host.folder, 'recovery.key'), join(heir.host.folder, 'recovery.key'));
  const source = [`-restore=north@${north.address}:8443`, '-datacenter=west'];
  await heir.start(BUNDLE, ...source, ...heir.place);
  await untilWhole(2);
  expect(await run('kv get -datacenter=west kept')).toBe('west');
});
