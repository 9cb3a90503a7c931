/** Goal: a reload rejects the same errors as a start, and reports what needs a restart. */

import { afterEach, beforeEach, expect, it } from 'vitest';
import { type LoadedPlan, loadPlan, requestOfPaths } from '../../src/config/load.ts';
import { type ReadAgain, readAgain, worldForReloads } from '../../src/config/reload.ts';
import { createCa, createCertificate } from '../../src/wire/tls/pki/certificate.ts';
import { createMemoryDisk } from '../../src/world/memory-disk.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { createFolderDisk, type FolderDisk } from '../support/world/folder-disk.ts';
import { ManualClock } from '../support/world/manual-clock.ts';

const BASE = 'data_dir = "d" bind_addr = "127.0.0.1"\n';
const TLS = `${BASE}ca_file = "ca.pem" cert_file = "cert.pem" key_file = "key.pem"`;

let disk: FolderDisk;
beforeEach(async () => {
  disk = await createFolderDisk();
});
afterEach(() => disk.destroy());

const write = (name: string, text: string): Promise<void> =>
  disk.writeFileAtomic(name, Buffer.from(text));

const load = (): Promise<LoadedPlan> =>
  loadPlan(requestOfPaths(['a.hcl'], undefined), { ...createNodeWorld(), disk }, 'host1');

/** Starts an agent with the configuration on disk; the returned function reloads it. */
async function run(): Promise<() => Promise<ReadAgain>> {
  const loaded = await load();
  if (!loaded.ok) throw new Error(loaded.text);
  return () => readAgain(load, loaded.settings);
}

async function writeCertificate(): Promise<string> {
  const now = { random: createNodeWorld().random, nowMs: Date.now() };
  const ca = createCa({ days: 10 }, now);
  const request = {
    commonName: 'server.dc1.consul',
    days: 5,
    dnsNames: ['server.dc1.consul'],
    ipAddresses: [],
    extendedUsage: ['serverAuth', 'clientAuth'] as const,
  };
  const issued = createCertificate(request, ca, now);
  await write('ca.pem', ca.certPem);
  await write('cert.pem', issued.certPem);
  await write('key.pem', issued.keyPem);
  return issued.certPem;
}

it('applies certificates and the log level, and lists what needs a restart', async () => {
  await writeCertificate();
  await write('a.hcl', TLS);
  const again = await run();
  const renewed = await writeCertificate();
  await write('a.hcl', `${TLS}\nlog_level = "debug" node_name = "n2"\nports { http = 8501 }`);
  const read = await again();
  expect(read.material.identity?.certPem).toBe(renewed);
  expect(read).toMatchObject({
    plan: { log: { level: 'DEBUG' } },
    taken: ['log_level'],
    waiting: ['node_name', 'ports.http'],
  });
});

it('lists nothing when nothing has changed', async () => {
  await write('a.hcl', BASE);
  expect((await (await run())()).waiting).toEqual([]);
});

it.each([
  ['a.hcl', 'datacenter =', 'failed to parse a.hcl: At 1:13: expected a value'],
  ['a.hcl', `${BASE}acl { default_policy = "deny" }`, 'it protects nothing without'],
  ['cert.pem', '-----BEGIN CERTIFICATE-----\nMII', 'cert.pem does not hold a certificate'],
  ['ca.pem', '', 'ca_file: ca.pem does not hold a certificate'],
])('rejects a broken %s: %j', async (file, text, refusal) => {
  await writeCertificate();
  await write('a.hcl', TLS);
  const again = await run();
  await write(file, text);
  await expect(again()).rejects.toThrow(refusal);
});

it('fails when the file system of a file does not answer', async () => {
  const clock = new ManualClock();
  const hung = Object.assign(createMemoryDisk(), { list: () => new Promise<never>(() => {}) });
  const world = worldForReloads({ ...createNodeWorld(), clock, disk: hung });
  const loadHung = () => loadPlan(requestOfPaths(['a.hcl'], undefined), world, 'host1');
  const outcome = readAgain(loadHung, new Map()).catch(String);
  await clock.advance(15_000);
  expect(await outcome).toMatch(/a\.hcl.*the file system has not answered for 15 s/);
});
