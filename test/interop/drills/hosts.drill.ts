// What happens to single hosts of `mobius start`: a public port that is forwarded to another, a full
// disk under one server and under one of three, and a dead host that returns after its name was given
// to another.

import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LIMIT_MS, StartLab } from '../start-lab.ts';

const lab = new StartLab();
beforeAll(() => lab.build(), 3 * LIMIT_MS);
afterAll(() => lab.close());

test('the public port 443 is forwarded to that of the gateway', async () => {
  const [open] = lab.wanAddress('west-1', 2).split(':');
  const own = lab.wanAddress('west-1', 3);
  const chain = `type nat hook output priority -100; ip daddr ${open} tcp dport 443 dnat to ${own}`;
  writeFileSync(lab.path('rules'), `table ip router {\nchain output { ${chain}\n}\n}\n`);
  await lab.output('east-1', `nft -f ${lab.path('rules')}`);
  await lab.start('west-1', `-wan-address=${open}:443 -gateway-address=${own}`);
  await lab.whole();
  const state = await lab.ask('east-1', '/v1/internal/federation-state/west');
  expect(JSON.stringify(state)).toContain(`"Address":"${open}","Port":443`);
});

test('the only server says that it cannot write, and goes on when there is room', async () => {
  await lab.kill('west-1');
  const move = 'mv data old && mkdir data && mount -t tmpfs -o size=200m small data';
  await lab.output('west-1', `${move} && cp -a old/. data`);
  await lab.start('west-1');
  await lab.whole();
  await lab.run('west-1', 'dd if=/dev/zero of=data/ballast bs=1M');
  await lab.shown('west-1', 'disk.unwritable', /^west-1 in west cannot write to .*: ENOSPC/);
  await lab.output('west-1', 'rm data/ballast');
  await lab.eventually(() => lab.ask('west-1', '/v1/kv/room', 'PUT', 'again'));
  await lab.whole();
});

test('a host whose name was invited again is told that it is no member', async () => {
  await lab.add('east-5', 'client');
  const addressOf = async (): Promise<string | undefined> => {
    const all = await lab.ask<{ Name: string; Addr: string }[]>('east-1', '/v1/agent/members');
    return all.find(({ Name }) => Name === 'east-5')?.Addr;
  };
  await lab.eventually(async () => expect(await addressOf()).toBe(lab.address('east-5')));
  await lab.kill('east-5');
  const invite = () => lab.output('east-1', 'mobius federation invite -client east-5');
  const invitation = await lab.eventually(invite);
  // What is left when only the subdirectories of a data directory are deleted.
  await lab.output('east-6', `mkdir data && cp ${lab.path('east-5', 'data', 'node-id')} data`);
  await lab.start('east-6', `-join=${invitation} -address=${lab.address('east-6')}`);
  const { lines } = await lab.launch('east-5');
  await lab.eventually(async () => expect(lines.join()).toContain('east-5 was expelled from east'));
  await lab.eventually(() => lab.ask('east-6', '/v1/kv/served', 'PUT', 'yes'));
  expect(await addressOf()).toBe(lab.address('east-6'));
});

test('a datacenter grows by its remedy, and a full disk takes its tolerance', async () => {
  const { Remedy } = await lab.shown('west-1', 'spare.server', /^east has one server/);
  const invite = /"(mobius [^"]+)" in east/.exec(Remedy)?.[1] ?? '';
  const elsewhere = await lab.run('west-1', invite.replace('NAME', 'east-2'));
  expect(elsewhere.text).toContain('run this on a host of east');
  await lab.output('east-3', 'mkdir data && mount -t tmpfs -o size=200m small data');
  for (const host of ['east-2', 'east-3']) {
    const invitation = await lab.output('east-1', invite.replace('NAME', host));
    await lab.start(host, `-join=${invitation} -address=${lab.address(host)}`);
  }
  await lab.gone('east-1', 'spare.server', /^east/);

  await lab.run('east-3', 'dd if=/dev/zero of=data/ballast bs=1M');
  await lab.shown('east-1', 'disk.unwritable', /^east-3 in east cannot write to .*: ENOSPC/);
  await lab.ask('east-1', '/v1/kv/large', 'PUT', 'x'.repeat(400_000));
  await lab.shown('east-1', 'spare.server', /^east has a failure tolerance of 0: .* of east-3\./);
  await lab.output('east-3', 'rm data/ballast');
  await lab.gone('east-1', 'spare.server', /^east/);
  await lab.whole();
});
