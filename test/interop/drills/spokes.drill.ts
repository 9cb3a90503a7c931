// A call between two spokes lasts through what operators do to a federation.

import { createServer } from 'node:http';
import { afterAll, test } from 'vitest';
import { figure, killProgram, NETWORK, until } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

const at = (number: number): string => `${NETWORK}.${50 + number}.1`;
const accepting = (number: number): string =>
  `-address=${at(number)} -wan-address=${at(number)}:8443`;
const STOCK = 'forty-two crates of pears';

const hosts = new Hosts();
const stock = createServer((_, answer) => answer.end(STOCK));
afterAll(async () => {
  stock.close();
  await hosts.close();
});

async function callsPass(after: string): Promise<void> {
  const beganMs = Date.now();
  await until(`a call after ${after}`, READY_MS, async () => {
    const options = { signal: AbortSignal.timeout(3_000), headers: { Connection: 'close' } };
    const answer = await fetch('http://127.0.0.1:15433', options).catch(() => undefined);
    return (await answer?.text()) === STOCK;
  });
  figure(`a call after ${after}: ${Date.now() - beganMs} ms`);
}

test('spokes call each other after rotate, restarts, promote and the removal of their hub', async () => {
  const [hub, west] = [hosts.host('hub'), hosts.host('west')];
  const [shop, plant, app] = [hosts.host('shop'), hosts.host('plant'), hosts.host('app')];
  const first = await hub.start(`-datacenter=hub ${accepting(1)}`);
  const invited = async (words: string) =>
    `-join=${await hub.output(`federation invite ${words}`)}`;
  const [caller] = await Promise.all([
    shop.start(`${await invited('-trusted shop')} -address=${at(2)}`),
    plant.start(`${await invited('-trusted plant')} -address=${at(3)}`),
  ]);
  await untilReaches(at(1), 'plant', hub.managementToken());
  const client = await invited('-client -datacenter=plant app-1');
  await app.start(`${client} -node=app-1 -address=${at(4)}`);
  stock.listen(15_432, '127.0.0.1');
  await hub.output('permit -datacenter=plant -allow=till App-1 stock');
  await app.output('expose stock 15432');
  await shop.output('reach -as=till stock 15433');
  await callsPass('the start');

  await hub.output('federation rotate -yes -gossip-key -tokens -agent-ca');
  await callsPass('a rotation');

  await Promise.all([first, caller].map(killProgram));
  await shop.start('');
  await until('the advice to look at the federation', READY_MS, async () =>
    /federation (status|explain)/.test((await shop.run('troubleshoot call')).stdout),
  );
  const second = await hub.start('');
  await callsPass('a restart of hub and caller');

  const token = hub.managementToken();
  await west.start(`${await invited('-trusted west')} ${accepting(5)}`);
  await Promise.all([2, 3].map((spoke) => untilReaches(at(spoke), 'west', token)));
  await hub.output('federation promote -yes west');
  await callsPass('a promotion');
  await west.output(
    `federation remove -data-dir=mobius-data -token=${token} -yes -delete-tokens hub`,
  );
  await killProgram(second);
  await callsPass('the removal of the hub');
});
