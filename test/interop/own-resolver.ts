// A network namespace with a hosts file and a DNS server of its own, which a test can silence. A web
// server answers on its port 9090.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { openNamespaces } from './fault-lab.ts';
import { killProgram, until } from './program.ts';
import { Hosts } from './started-nodes.ts';
import { LIMIT_MS } from './steady-server.ts';

/** Answers for `hostN.corp.test` with 127.0.0.N, never for names with "silent", else "no such name". */
const DNS = `
  const dns = dgram.createSocket('udp4').on('message', (asked, from) => {
    const end = asked.indexOf(0, 12) + 5;
    const name = asked.toString('latin1', 13, end - 5).replace(/[\\0-\\x1f]/g, '.').toLowerCase();
    if (name.includes('silent')) return;
    const host = /^host(\\d+)\\.corp\\.test$/.exec(name)?.[1];
    const has = host !== undefined && asked[end - 3] === 1;
    const head = [asked[0], asked[1], 0x81, host ? 0x80 : 0x83, 0, 1, 0, +has, 0, 0, 0, 0];
    const record = has ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, +host] : [];
    dns.send(Buffer.from([...head, ...asked.subarray(12, end), ...record]), from.port, from.address);
  });
  dns.bind(53, '127.0.0.53', () => console.log('ready'));`;
const WEB = 'http.createServer((_, reply) => reply.end("hello")).listen(9090, "0.0.0.0")';

/** For one test. `own` and each `host` run their commands in that network. */
export async function networkWithResolver() {
  const hosts = new Hosts();
  onTestFinished(() => hosts.close());
  const { folder } = hosts.host('outside');
  const { holder, enter } = await openNamespaces(join(folder, 'hosts'));
  onTestFinished(() => killProgram(holder));
  writeFileSync(join(folder, 'hosts'), '127.0.0.1 localhost\n127.0.0.7 listed.example\n');
  writeFileSync(join(folder, 'resolv.conf'), 'nameserver 127.0.0.53\nsearch corp.test\n');
  writeFileSync(join(folder, 'nsswitch.conf'), 'hosts: files dns\n');
  const variables = ['HTTPS_PROXY=', 'https_proxy='];
  const host = (name: string) =>
    hosts.host(name, [...enter, `--wd=${hosts.host(name).folder}`, 'env', ...variables]);
  const own = host('outside');
  const bind = 'for name in resolv.conf nsswitch.conf; do mount --bind $name /etc/$name; done';
  expect((await own.launch(['sh', '-ec', bind]).ended).code).toBe(0);
  const resolver = own.launch([process.execPath, '-e', DNS]);
  own.launch([process.execPath, '-e', WEB]);
  await until('the resolver', LIMIT_MS, () => resolver.lines.includes('ready'));
  return { host, own, silence: () => resolver.child.kill('SIGSTOP') };
}
