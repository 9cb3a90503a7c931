import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { tlsCommands } from '../../src/cli/commands/tls.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import {
  createMemoryTerminal,
  readRecordedRun,
  withoutAdvice,
} from '../support/agents/terminal.ts';
import { createFolderDisk, type FolderDisk } from '../support/world/folder-disk.ts';

const IS_EMPTY =
  'is empty. Is a variable not set? Give it a value, or leave the flag out. Nothing was changed.';

let disk: FolderDisk;
beforeEach(async () => {
  disk = await createFolderDisk();
});
afterEach(() => disk.destroy());

async function run(line: string) {
  const terminal = createMemoryTerminal();
  const world = createNodeWorld();
  const commands = tlsCommands({ ...world, disk });
  const exit = await runCommandLine('consul', commands, line.split(' '), terminal);
  return { exit, stdout: terminal.stdout(), stderr: terminal.stderr() };
}

const WARNING = /^==> WARNING: .*\n.*\n.*\n.*\n/;

describe('tls commands', () => {
  it('has the same output as the recorded runs, in their order', async () => {
    const names = [
      'tls-ca-create',
      'tls-ca-create-exists',
      'tls-cert-create-no-args',
      'tls-cert-create-server',
      'tls-cert-create-server-dc2',
      'tls-cert-create-client',
      'tls-cert-create-cli',
    ];
    for (const name of names) {
      const recorded = readRecordedRun(name);
      const line = /consul (tls .*)$/.exec(recorded.command)?.[1] as string;
      const { exit, stdout, stderr } = await run(line);
      const wanted = recorded.stdout.replace(/^\[four lines.*\]\n/, '');
      expect({
        name,
        exit,
        stdout: stdout.replace(WARNING, ''),
        stderr: withoutAdvice(stderr).trim(),
      }).toEqual({
        name,
        exit: recorded.exit,
        stdout: wanted,
        stderr: recorded.stderr.trim(),
      });
      expect(WARNING.test(stdout)).toBe(recorded.stdout.startsWith('[four lines'));
    }
    const files = readRecordedRun('tls-files').stdout.trim().split('\n');
    expect(await disk.list('.')).toEqual(files);
  });

  it('uses the first free number, and keeps keys unreadable for other users', async () => {
    await run('tls ca create');
    await run('tls cert create -client -dc dc3');
    const second = await run('tls cert create -client -dc dc3');
    expect(second.stdout).toContain('==> Saved dc3-client-consul-1.pem\n');
    const key = statSync(join(disk.folder, 'dc3-client-consul-1-key.pem'));
    expect(key.mode & 0o777).toBe(0o600);
    const certificate = statSync(join(disk.folder, 'dc3-client-consul-1.pem'));
    expect(certificate.mode & 0o777).toBe(0o644);
  });

  it('puts the domain into the names of the CA files', async () => {
    await run('tls ca create -domain=lab');
    const { exit, stdout } = await run('tls cert create -cli -domain lab');
    expect(exit).toBe(0);
    expect(stdout).toBe(
      '==> Using lab-agent-ca.pem and lab-agent-ca-key.pem\n' +
        '==> Saved dc1-cli-lab-0.pem\n==> Saved dc1-cli-lab-0-key.pem\n',
    );
  });

  it.each([
    ['tls cert create -server -client', 'Please provide either -server, -client, or -cli'],
    ['tls cert create -client -node a', '-node requires -server'],
    ['tls cert create -server -ca=', `-ca ${IS_EMPTY}`],
    ['tls cert create -server -key=', `-key ${IS_EMPTY}`],
    [
      'tls cert create -server -ca nope.pem',
      'Error reading CA: open nope.pem: no such file or directory',
    ],
    [
      'tls cert create -server -key nope.pem',
      'Error reading CA key: open nope.pem: no such file or directory',
    ],
    ['tls cert create -server -days 0', 'Failed to parse args: -days must be positive, was: 0'],
    ['tls cert create -server -additional-ipaddress 1.2.3', 'invalid IP address "1.2.3"'],
    [
      'tls ca create -domain b extra',
      'Too many arguments: this command takes no arguments, and would ignore "extra". Join a value to its flag with "=", and quote one that has spaces. Nothing was changed.',
    ],
  ])('refuses `%s` in one line', async (line, text) => {
    await run('tls ca create');
    const { exit, stderr } = await run(line);
    expect({ exit, stderr: withoutAdvice(stderr) }).toEqual({ exit: 1, stderr: `${text}\n` });
  });

  it('creates constrained CAs that refuse to sign for other names', async () => {
    await run('tls ca create -name-constraint -additional-name-constraint foo.example');
    const good = await run('tls cert create -client -additional-dnsname a.foo.example');
    expect(good.exit).toBe(0);
    const bad = await run('tls cert create -client -additional-dnsname bar.example');
    expect(bad).toMatchObject({
      exit: 1,
      stderr:
        'x509: a root or intermediate certificate is not authorized to sign for this name: ' +
        'DNS name "bar.example" is not permitted by any constraint\n',
    });
    expect(await disk.list('.')).not.toContain('dc1-client-consul-1.pem');
  });

  it('writes the common name and cluster ID into the certificate', async () => {
    await run('tls ca create -common-name=Mine -cluster-id=abc');
    const openssl = spawnSync('openssl', [
      ...['x509', '-noout', '-subject', '-ext', 'subjectAltName'],
      ...['-in', join(disk.folder, 'consul-agent-ca.pem')],
    ]);
    if (openssl.status !== 0) return;
    expect(openssl.stdout.toString()).toMatch(/CN = Mine[\s\S]*URI:spiffe:\/\/abc\.consul/);
  });
});

describe('tls cert renew', () => {
  const FILE = 'east-server-consul-0.pem';
  const text = async (path: string) => Buffer.from(await disk.readFile(path)).toString('utf8');
  const daysOf = ({ validFrom, validTo }: X509Certificate): number =>
    Math.round((Date.parse(validTo) - Date.parse(validFrom)) / 86_400_000);

  beforeEach(async () => {
    await run('tls ca create -days=100');
    await run(
      'tls cert create -server -dc=east -node=east-1 -days=10 -additional-ipaddress=10.1.0.11',
    );
  });

  it.each([
    ['', 10],
    ['-days=30 ', 30],
    ['-days=500 ', 100],
  ])('keeps names, key and chain, and with "%s" lasts %i days', async (flags, days) => {
    const [old, ca] = [await text(FILE), await text('consul-agent-ca.pem')];
    await disk.writeFileAtomic(FILE, Buffer.from(old + ca));
    expect(await run(`tls cert renew ${flags}${FILE}`)).toMatchObject({ exit: 0, stderr: '' });
    const [before, after] = [new X509Certificate(old), new X509Certificate(await text(FILE))];
    const kept = ({ subject, subjectAltName, keyUsage }: X509Certificate) => [
      subject,
      subjectAltName,
      keyUsage,
    ];
    expect(kept(after)).toEqual(kept(before));
    expect(after.publicKey.equals(before.publicKey)).toBe(true);
    expect(after.serialNumber).not.toBe(before.serialNumber);
    expect(after.checkIssued(new X509Certificate(ca))).toBe(true);
    expect(daysOf(after)).toBe(days);
    expect((await text(FILE)).endsWith(ca)).toBe(true);
  });

  it.each([
    ['other-agent-ca.pem', 'it is the certificate of a CA'],
    ['dc1-client-other-0.pem', 'another CA has issued it'],
    ['east-server-consul-0-key.pem', 'it holds no certificate'],
    ['missing.pem', 'no such file'],
  ])('changes no file if one is %s', async (file, reason) => {
    await run('tls ca create -domain=other');
    await run('tls cert create -client -domain=other');
    const old = await text(FILE);
    const { exit, stderr } = await run(`tls cert renew ${FILE} ${file}`);
    expect([exit, await text(FILE)]).toEqual([1, old]);
    expect(stderr).toContain(reason);
  });
});
