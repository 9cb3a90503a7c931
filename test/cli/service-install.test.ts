/** Goal: `service install` never leaves a node that ran stopped, and remedies fit an installed node. */

import { expect, test } from 'vitest';
import { START_FLAGS } from '../../src/cli/commands/start.ts';
import { damageRefusal } from '../../src/cli/federated/damage-remedy.ts';
import { install, type ServiceSurroundings } from '../../src/cli/service/install.ts';
import { Flags, parseFlags } from '../../src/config/flag-syntax.ts';
import {
  ManagedNode,
  NodeFolder,
  type NodeRecord,
  writeNodeRecord,
} from '../../src/federation/joining/node-folder.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import { createMemoryTerminal } from '../support/agents/terminal.ts';

const FOLDER = '/var/lib/mobius';
const ONE_START = '/run/systemd/system/mobius.service.d/one-start.conf';
const RECORD: NodeRecord = {
  ...{ role: 'server', datacenter: 'shop', node: 'shop-1', invitation: '', founding: false },
  ...{ address: '', wanAddress: '', dialsOut: true, api: '', gossipKey: '', servers: [] },
  ...{ primary: 'hub', primaryGateways: [], certificateLifeMs: 60_000 },
  ...{ agentToken: 'a', replicationToken: 'r', endorsement: '' },
};

function orderOf(line: string) {
  const parsed = parseFlags(START_FLAGS, line.split(' ').filter(Boolean));
  if (!parsed.ok) throw new Error(parsed.text);
  return { flags: new Flags(parsed.flags), terminal: createMemoryTerminal(), folder: FOLDER };
}

/** A host whose node stores a new `-wan-address`, as `start` does, and cannot listen on any. */
async function installedHost(record: NodeRecord) {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'host', addresses: ['10.0.0.1'] });
  const { disk } = world;
  const files = new NodeFolder(disk, FOLDER);
  const node = async () => (await ManagedNode.open(files)) as ManagedNode;
  const unit = { state: 'inactive' };
  const host = { linkOfService: '', changesOfOwner: 0 };
  const answer = async ([program, verb, ...rest]: readonly string[]): Promise<string> => {
    if (program === 'install') await disk.makeDirectory(`${rest.at(-1)}`);
    if (program === 'chown') host.changesOfOwner += 1;
    if (program === 'find' && rest.includes('-user'))
      return [verb, ...rest].find((path) => path === host.linkOfService) ?? '';
    if (program !== 'systemctl') return '';
    if (verb === 'stop') unit.state = 'inactive';
    if (verb === 'start') {
      const changes = { wanAddress: 'shop.example.com:443', dialsOut: undefined };
      if (await disk.exists(ONE_START)) await writeNodeRecord(files, await node(), changes);
      unit.state = (await node()).record.wanAddress === '' ? 'active' : 'failed';
    }
    return `ActiveState=${unit.state}\nInvocationID=1\nStatusText=ready`;
  };
  const run: typeof world.programs.run = async ({ args }) => {
    const output = Buffer.from(await answer(args));
    return { code: 0, timedOut: false, output, outputBytes: output.length };
  };
  const surroundings: ServiceSurroundings = {
    ...{ world: { ...world, programs: { run } }, hostname: 'host', pid: 1, userId: 0 },
    ...{ program: 'mobius', ownCommand: ['/usr/bin/mobius'], output: 'pipe' },
    signals: { on: () => {}, off: () => {} },
    lockFolder: async () => async () => {},
    openLog: () => expect.unreachable(),
    printMetrics: () => {},
    abort: () => {},
  };
  const installWith = (line: string) =>
    simulation.settle(install(surroundings, { ...orderOf(line), waitMs: 5_000 }));
  const prepare = async (): Promise<void> => {
    for (const path of ['/run/systemd/system', '/etc/systemd/system', '/usr/bin', FOLDER]) {
      await disk.makeDirectory(path);
    }
    await disk.writeFileAtomic('/usr/bin/mobius', Buffer.from(''));
    await ManagedNode.create(files, record);
  };
  await simulation.settle(prepare());
  await installWith('');
  return { simulation, surroundings, unit, host, node, installWith };
}

test('an address with which the node does not start is taken back', async () => {
  const { simulation, unit, node, installWith } = await installedHost(RECORD);
  await expect(installWith('-wan-address=shop.example.com:443')).rejects.toThrow(
    'earlier settings',
  );
  expect((await simulation.settle(node())).record).toEqual(RECORD);
  expect(unit.state).toBe('active');
});

test('a client agent goes on when a restore into its directory is refused', async () => {
  const { unit, installWith } = await installedHost({ ...RECORD, role: 'client' });
  await expect(installWith('-restore=/backups')).rejects.toThrow('holds the data of a node');
  expect(unit.state).toBe('active');
});

test.each([FOLDER, '/var/lib'])(
  "a link of the service's user at %s gets it nothing",
  async (link) => {
    const { unit, host, installWith } = await installedHost(RECORD);
    unit.state = 'failed';
    Object.assign(host, { linkOfService: link, changesOfOwner: 0 });
    await expect(installWith('')).rejects.toThrow(`${link} is a link of the user mobius`);
    expect(host.changesOfOwner).toBe(0);
  },
);

test('the remedy for a damaged file stops the service before it moves anything', async () => {
  const { simulation, surroundings } = await installedHost(RECORD);
  const remedy = async (record: NodeRecord, folder: string) => {
    const damage = { kind: 'raft', finding: 'Damaged.', record } as const;
    const around = { ...surroundings, systemdWaits: true };
    const refusal = damageRefusal(around, { ...orderOf(''), folder }, damage);
    return (await simulation.settle(refusal)).message;
  };
  const commands = /\n {2}systemctl stop mobius\n {2}mv .*\n {2}mobius service install -data-dir=/;
  expect(await remedy(RECORD, FOLDER)).toMatch(commands);
  expect(await remedy({ ...RECORD, servers: ['10.0.0.2:8301'] }, FOLDER)).toMatch(commands);
  expect(await remedy(RECORD, '/srv/other')).toMatch(/First stop .*\n {2}mv .*\n {2}mobius start/);
});
