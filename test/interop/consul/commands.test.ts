/** `lock` of our command line and of a real Consul exclude each other. */

import { execFile } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Agent, MixedDatacenter } from '../mixed-datacenter.ts';
import { consulPeer, pathOr } from '../peers/find.ts';
import { BUNDLE, until } from '../program.ts';

const CONSUL = pathOr('locks beside a real Consul', consulPeer());
const LIMIT_MS = 60_000;

describe.skipIf(CONSUL === null)('beside the command line of Consul', () => {
  let datacenter: MixedDatacenter;
  let server: Agent;
  beforeAll(async () => {
    datacenter = await MixedDatacenter.start({
      consul: CONSUL ?? '',
      subnet: 64,
      servers: ['mobius'],
      clients: ['consul'],
      security: 'open',
    });
    server = datacenter.servers[0] as Agent;
  }, LIMIT_MS);
  afterAll(() => datacenter?.stop());

  const run = (program: 'mobius' | 'consul', ...args: readonly string[]): Promise<string> => {
    const [file = '', ...before] =
      program === 'consul' ? [CONSUL ?? ''] : [process.execPath, BUNDLE];
    const env = { ...process.env, CONSUL_HTTP_ADDR: server.http };
    return new Promise((resolve) => {
      execFile(file, [...before, ...args], { env, timeout: LIMIT_MS }, (_, out, err) =>
        resolve(out + err),
      );
    });
  };

  test.each([
    ['mobius', 'consul', 1],
    ['consul', 'mobius', 1],
    ['mobius', 'consul', 2],
    ['consul', 'mobius', 2],
  ] as const)(
    '%s keeps %s out of a lock for %i',
    { timeout: LIMIT_MS },
    async (holder, other, places) => {
      const key = `locks/${holder}-${places}`;
      const begun = `${key}-begun`;
      const wait = `for n in $(seq 100); do sleep 0.5; curl -sf ${server.http}/v1/kv/${key}-end && exit; done`;
      const tell = `curl -s -X PUT ${server.http}/v1/kv/${begun}-$$ && ${wait}`;
      const held = Array.from({ length: places }, () =>
        run(holder, 'lock', `-n=${places}`, key, tell),
      );
      await until('all places taken', LIMIT_MS, async () => {
        const { status, text } = await server.ask(`/v1/kv/${begun}?keys`);
        return status === 200 && (JSON.parse(text) as readonly string[]).length === places;
      });
      const refused = await run(
        other,
        'lock',
        `-n=${places}`,
        '-timeout=300ms',
        key,
        'echo inside',
      );
      expect(refused).toBe('Shutdown triggered or timeout during lock acquisition\n');
      const next = run(other, 'lock', `-n=${places}`, key, 'echo inside');
      await server.put(`/v1/kv/${key}-end`, 'now');
      await Promise.all(held);
      expect(await next).toBe('inside\n');
    },
  );
});
