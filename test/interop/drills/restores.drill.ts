/**
 * Goal: of three datacenters under calls, one loses every disk, its own backups too. On a bare host,
 * with the recovery key and one command, it is back in under 30 s with all that its last backup held.
 */

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { condaPeer, pathOr } from '../peers/find.ts';
import { figure, killProgram, NETWORK, type Program, pause, until } from '../program.ts';
import { type Host, Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

const weed = pathOr('backups in S3', condaPeer('seaweedfs', 'weed')) ?? '';
const age = pathOr('backups opened by age', condaPeer('age', 'age')) ?? '';

const BACK_MS = 30_000;
const WAIT = { timeout: READY_MS, interval: 100 };
const NAMES = ['east', 'west', 'north'] as const;
type Name = (typeof NAMES)[number];
const STORE = `${NETWORK}.70.1`;
const S3 = {
  url: 's3://backups/drill+1',
  endpoint: `http://${STORE}:8333`,
  access_key_id: 'drill',
  secret_access_key: 'not-a-secret',
};
/** Random values of 256 KiB, so that a backup has many pieces. */
const BIG_VALUES = 12;

interface Server {
  readonly host: Host;
  readonly address: string;
  readonly program: Program;
}

describe.skipIf(!weed || !age)('three datacenters', () => {
  const hosts = new Hosts();
  const admin = hosts.host('admin');
  const servers = new Map<Name, Server>();
  const calls = { made: 0, failed: [] as string[], lost: '', over: false };
  let token = '';
  let count = 0;
  const at = (name: Name): Server => servers.get(name) as Server;

  async function ask(from: Name, path: string, body?: string | Uint8Array): Promise<string> {
    const request = {
      headers: { 'X-Consul-Token': token },
      signal: AbortSignal.timeout(READY_MS),
      ...(body && { method: 'PUT', body }),
    };
    const answer = await fetch(`http://${at(from).address}:8500/v1/${path}`, request);
    if (!answer.ok) throw new Error(`${path} at ${from}: ${answer.status} ${await answer.text()}`);
    return answer.text();
  }

  async function start(name: Name, flags: string): Promise<void> {
    count += 1;
    const [host, address] = [hosts.host(`host-${count}`), `${NETWORK}.${70 + count}.1`];
    writeFileSync(join(host.folder, 's3.json'), JSON.stringify({ backup: { s3: S3 } }));
    if (flags.includes('-restore')) {
      copyFileSync(join(admin.folder, 'recovery.key'), join(host.folder, 'recovery.key'));
    }
    const place = `-node=host-${count} -address=${address} -wan-address=${address}:8443`;
    const program = await host.start(`${flags} ${place} -config-file=s3.json`);
    servers.set(name, { host, address, program });
  }

  const command = (name: Name, words: string, argument = '') =>
    admin.output(`${words} -http-addr=${at(name).address}:8500 -token=${token} ${argument}`.trim());

  /** Writes between all pairs that the lost datacenter has no part in. */
  async function keepCalling(): Promise<void> {
    while (!calls.over) {
      const [from, to] = NAMES.filter((name) => name !== calls.lost).sort(
        () => Math.random() - 0.5,
      );
      await ask(from as Name, `kv/calls?dc=${to}`, 'x').catch((error: Error) => {
        if (![from, to].includes(calls.lost as Name)) calls.failed.push(error.message);
      });
      calls.made += 1;
      await pause(50);
    }
  }

  async function startStore(): Promise<void> {
    const credentials = [{ accessKey: S3.access_key_id, secretKey: S3.secret_access_key }];
    const identities = [
      { name: 'drill', credentials, actions: ['Admin', 'Read', 'Write', 'List'] },
    ];
    const store = hosts.host('store');
    writeFileSync(join(store.folder, 's3.json'), JSON.stringify({ identities }));
    const flags = `-dir=. -ip=${STORE} -ip.bind=${STORE} -master.telemetry=false -s3 -s3.config=s3.json -s3.port.iceberg=0 -master.volumeSizeLimitMB=64 -volume.max=32`;
    store.launch([weed, 'server', ...flags.split(' ')]);
    const user = `${S3.access_key_id}:${S3.secret_access_key}`;
    const create = `-sf -X PUT --aws-sigv4 aws:amz:us-east-1:s3 -u ${user} -H x-amz-content-sha256:UNSIGNED-PAYLOAD ${S3.endpoint}/backups`;
    const created = async () => (await store.launch(['curl', ...create.split(' ')]).ended).code;
    await until('the bucket', READY_MS, async () => (await pause(1000).then(created)) === 0);
  }

  beforeAll(async () => {
    await Promise.all([startStore(), start('east', '-datacenter=east')]);
    token = at('east').host.managementToken();
    for (const name of ['west', 'north'] as const) {
      await start(name, `-join=${await command('east', 'federation invite -trusted', name)}`);
    }
    for (const from of NAMES)
      for (const to of NAMES) await untilReaches(at(from).address, to, token);
    await command('east', 'backup to', 'north');
    await command('west', 'backup to', 'north');
    void keepCalling();
  }, 8 * READY_MS);
  afterAll(async () => {
    calls.over = true;
    await hosts.close();
  });

  test.each([
    ['west', 'its keeper'],
    ['east', 'its keeper'],
    ['west', 'S3'],
    ['east', 'S3'],
  ] as const)('%s returns from %s', async (name, from) => {
    for (let key = 0; key < BIG_VALUES; key += 1) {
      await ask(name, `kv/data/${count}/${key}`, randomBytes(256 * 1024));
    }
    const held = await ask(name, 'kv/data/?recurse');
    expect(await command(name, 'backup now')).toMatch(/^s3 +saved and verified/m);

    calls.lost = name;
    await killProgram(at(name).program);
    rmSync(at(name).host.folder, { recursive: true });
    const source = from === 'S3' ? S3.url : `north@${at('north').address}:8443`;
    const beganMs = Date.now();
    await start(name, `-restore=${source} -datacenter=${name}`);
    expect(await ask(name, 'kv/data/?recurse')).toBe(held);
    for (const other of NAMES) {
      await expect.poll(() => ask(other, `kv/data/?recurse&dc=${name}`), WAIT).toBe(held);
      await expect.poll(() => ask(name, `kv/back?dc=${other}`, from), WAIT).toBe('true');
    }
    const tookMs = Date.now() - beganMs;
    figure(`${name} from ${from}: back in ${(tookMs / 1000).toFixed(1)} s`);
    await expect
      .poll(async () => JSON.parse(await ask('north', 'federation/status')).Healthy, WAIT)
      .toBe(true);
    calls.lost = '';
    figure(`${calls.made} calls so far, ${calls.failed.length} failed between the other two`);
    expect(calls.failed).toEqual([]);
    expect(tookMs).toBeLessThan(BACK_MS);
  });

  test.each(['s3', 'datacenter:north'])('the program age opens a backup in %s', async (store) => {
    await command('west', `backup fetch -store=${store} -output=west.age`, 'west');
    const open = ['--decrypt', '-i', 'recovery.key', '-o', 'west.snap', 'west.age'];
    execFileSync(age, open, { cwd: admin.folder });
    expect(await admin.output('snapshot inspect west.snap')).toMatch(/^ *KVS +\d+/m);
  });
});
