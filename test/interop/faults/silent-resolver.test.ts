// A resolver that does not answer fails only the names that need it. Each test has a network, a
// hosts file and a DNS server of its own.

import { describe, expect, onTestFinished, test } from 'vitest';
import { HAS_NAMESPACES } from '../fault-lab.ts';
import { networkWithResolver } from '../own-resolver.ts';
import { skipLoudly, until } from '../program.ts';
import { READY_MS } from '../started-nodes.ts';
import { LIMIT_MS, SteadyServer } from '../steady-server.ts';

if (!HAS_NAMESPACES) skipLoudly('a silent resolver', 'it needs root, unshare, ip and nft');

describe.skipIf(!HAS_NAMESPACES)('a silent resolver', () => {
  test('fails only the checks that need it, and they name it', async () => {
    const { own, silence } = await networkWithResolver();
    const server = new SteadyServer(own.folder, { retry_join: ['silent-server.example'] });
    own.launch(server.words);
    await server.beginWrites();
    onTestFinished(() => server.endWrites());
    const add = (Name: string) => {
      const check = { Name, TCP: `${Name}:9090`, Interval: '1s', Timeout: '2s' };
      return server.call('PUT', 'agent/check/register', JSON.stringify(check));
    };
    const untilSays = (name: string, text: string) =>
      until(`"${text}" for ${name}`, LIMIT_MS, async () =>
        JSON.parse(await server.call('GET', 'agent/checks'))[name].Output.includes(text),
      );
    for (let at = 0; at < 40; at += 1) await add(`silent-${at}.example`);
    await untilSays('silent-39.example', 'the DNS resolver at 127.0.0.53 does not answer');
    for (const name of ['host2', 'host3.corp.test', 'unknown.example']) await add(name);
    await untilSays('host2', 'Success');
    await untilSays('host3.corp.test', 'Success');
    await untilSays('unknown.example', 'no such host');

    silence();
    for (const name of ['localhost', 'listed.example']) await add(name);
    await untilSays('localhost', 'Success');
    await untilSays('listed.example', 'Success');
    await untilSays('host2', 'the DNS resolver at 127.0.0.53 does not answer');
    await server.expectSteady();
  });

  test('does not cut off a datacenter whose gateway has a name', async () => {
    const { host, silence } = await networkWithResolver();
    const [east, west] = [host('east'), host('west')];
    const place = (at: number) => `-address=127.0.0.${at} -wan-address=host${at}.corp.test:8443`;
    await east.start(`-datacenter=east ${place(11)}`);
    await west.start(`-join=${await east.output('federation invite -trusted west')} ${place(12)}`);
    await west.output('expose -allow=web api 9090');
    await east.output('reach -as=web api 9191');
    const isAnswered = async (): Promise<boolean> => {
      const { lines, ended } = east.launch([
        'curl',
        '-s',
        '-m',
        '30',
        '--noproxy',
        '*',
        '127.0.0.1:9191',
      ]);
      await ended;
      return lines.includes('hello');
    };
    await until('a call through both gateways', READY_MS, isAnswered);
    silence();
    for (let call = 0; call < 10; call += 1) expect(await isAnswered()).toBe(true);
  });
});
