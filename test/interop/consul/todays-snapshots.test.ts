/**
 * Goal: a snapshot loses nothing between mobius and today's Consul (CONSUL_BIN_TODAY). Each writes
 * the newer fields, and its snapshot goes to the other and back.
 */

import { mkdirSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';
import { pathOr, todaysConsulPeer } from '../peers/find.ts';
import { temporaryFolder, until } from '../program.ts';
import { consulServer, type HttpServer, ourServer, serverName } from '../raft-server.ts';
import { ENTRIES_OF_CONSUL, READS, WRITES } from '../store/newer-objects.ts';
import { withValues } from '../store/real-server.ts';

const CONSUL = pathOr("snapshots of today's Consul", todaysConsulPeer());
const LIMIT_MS = 90_000;
const ROOT = '5ec2e700-0000-4000-8000-000000000001';
const SETTINGS = {
  bootstrap: true,
  acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: ROOT, agent: ROOT } },
};

const folder = temporaryFolder();
const running: HttpServer[] = [];
afterAll(async () => {
  await Promise.all(running.map((server) => server.kill()));
  folder.remove();
});

async function call({ name }: HttpServer, line: string, body?: Uint8Array | string) {
  const [method = '', path] = line.split(' ');
  const headers = { 'X-Consul-Token': ROOT };
  const request = { method, headers, ...(body !== undefined && { body: Buffer.from(body) }) };
  const answer = await fetch(`http://${name.host}:8500/v1/${path}`, request);
  const bytes = Buffer.from(await answer.arrayBuffer());
  if (!answer.ok) throw new Error(`${line} ${body?.length ?? ''}: ${answer.status} ${bytes}`);
  return bytes;
}

async function started(server: HttpServer): Promise<HttpServer> {
  running.push(server);
  server.up();
  await until('the server has its CA', LIMIT_MS, async () => {
    const roots = await call(server, 'GET connect/ca/roots').catch(() => '');
    return String(roots).includes('CERTIFICATE');
  });
  return server;
}

/** Only Consul shows the hashes of config entries, and the parts of a chain have other IDs there. */
function comparable(key: string, value: unknown): unknown {
  if (key === 'Chain') return (value as { readonly AutoVirtualIPs: unknown }).AutoVirtualIPs;
  return key === 'Hash' && typeof value === 'number' ? undefined : value;
}

async function objectsOf(
  server: HttpServer,
  paths: readonly string[],
): Promise<Readonly<Record<string, unknown>>> {
  const read = async (path: string) =>
    JSON.parse(String(await call(server, `GET ${path}`)), comparable);
  const answers = await Promise.all(paths.map(read));
  for (const [at, answer] of answers.entries()) expect(answer, paths[at]).not.toEqual([]);
  return Object.fromEntries(paths.map((path, at) => [path, withValues(answers[at])]));
}

async function move(from: HttpServer, to: HttpServer): Promise<void> {
  await call(to, 'PUT snapshot', await call(from, 'GET snapshot'));
}

describe.skipIf(CONSUL === null)('a snapshot', () => {
  it.each([
    ['Consul', 64],
    ['mobius', 65],
  ])('of %s has everything in the other program, and back', async (maker, group) => {
    const path = `${folder.path}/${maker}`;
    mkdirSync(path);
    const [ours, theirs] = await Promise.all([
      started(ourServer(path, serverName(group, 1), SETTINGS)),
      started(consulServer(CONSUL ?? '', path, serverName(group, 2), SETTINGS)),
    ]);
    const [source, other] = maker === 'mobius' ? [ours, theirs] : [theirs, ours];
    for (const [line, body] of WRITES) await call(source, line, JSON.stringify(body));
    const more = maker === 'mobius' ? [] : ENTRIES_OF_CONSUL;
    for (const entry of more) await call(source, 'PUT config', JSON.stringify(entry));
    const paths = [...READS, ...more.map(({ Kind }) => `config/${Kind}`)];
    const written = await objectsOf(source, paths);
    await move(source, other);
    expect(await objectsOf(other, paths)).toEqual(written);
    await move(other, source);
    expect(await objectsOf(source, paths)).toEqual(written);
  });
});
