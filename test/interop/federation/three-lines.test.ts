// The three lines of the README, on two fresh hosts that have the same private address, each behind
// a NAT that forwards only the gateway's port. All four are namespaces, connected only to each other.

import { execFileSync } from 'node:child_process';
import { readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { HAS_NAMESPACES } from '../fault-lab.ts';
import { figure, skipLoudly, until } from '../program.ts';
import { type Host, Hosts, READY_MS } from '../started-nodes.ts';

if (!HAS_NAMESPACES) skipLoudly('a federation behind NAT', 'it needs root, unshare, ip and nft');

const PRIVATE = '10.1.0.11';
const PUBLIC = { east: '203.0.113.1', west: '203.0.113.2' } as const;
const NAT_RULES = `table ip nat {
  chain in { type nat hook prerouting priority -100; iifname wan tcp dport 8443 dnat to ${PRIVATE}; }
  chain out { type nat hook postrouting priority 100; oifname wan masquerade; }
  chain own { type filter hook input priority 0; counter drop; }
  chain through {
    type filter hook forward priority 0;
    ct state established,related,invalid accept; tcp dport 8443 accept; counter drop;
  }
}`;

const hosts = new Hosts();
afterAll(() => hosts.close());
const outside = hosts.host('outside');

/** Resolves with the ID of a process that holds new namespaces. */
async function namespace(): Promise<number> {
  const pid = outside.launch(['unshare', '-n', '-m', 'sleep', 'infinity']).child.pid ?? 0;
  // After the exec, the mounts are private too.
  await until('the namespace', READY_MS, () => readlinkSync(`/proc/${pid}/exe`).endsWith('/sleep'));
  return pid;
}

function within(pid: number, script: string, input = ''): string {
  return execFileSync('nsenter', ['-t', `${pid}`, '-n', '-m', 'sh', '-ec', script], {
    input,
  }).toString();
}

async function behindNat(name: keyof typeof PUBLIC, router: number): Promise<Host> {
  const pid = await namespace();
  const names = join(outside.folder, 'hosts');
  writeFileSync(names, `${PUBLIC.east} east.example.com\n${PUBLIC.west} west.example.com\n`);
  within(
    router,
    `ip link add lan type veth peer name eth0 netns ${pid}
     ip address add 10.1.0.1/24 dev lan; ip address add ${PUBLIC[name]}/24 dev wan
     ip link set lan up; ip link set wan up; echo 1 > /proc/sys/net/ipv4/ip_forward; nft -f -`,
    NAT_RULES,
  );
  within(
    pid,
    `ip link set lo up; ip address add ${PRIVATE}/24 dev eth0; ip link set eth0 up
     ip route add default via 10.1.0.1; mount --bind ${names} /etc/hosts`,
  );
  const { folder } = hosts.host(name);
  return hosts.host(name, ['nsenter', '-t', `${pid}`, '-n', '-m', `--wd=${folder}`]);
}

test.skipIf(!HAS_NAMESPACES)(
  'three lines give a secure federation behind NAT',
  { timeout: 5 * READY_MS },
  async () => {
    const routers = [await namespace(), await namespace()] as const;
    within(routers[0], `ip link add wan type veth peer name wan netns ${routers[1]}`);
    const [east, west] = [await behindNat('east', routers[0]), await behindNat('west', routers[1])];
    const readme = readFileSync(new URL('../../../README.md', import.meta.url), 'utf8');
    const lines = [...readme.matchAll(/^(?:east|west)\$ +mobius (?:start )?(.*?)(?: +#.*)?$/gm)];
    const [first = '', invite = '', second = '', expose = '', reach = ''] = lines.map(
      ([, line]) => line,
    );

    const beganMs = Date.now();
    await east.start(first);
    const { stdout: invitation } = await east.run(invite);
    expect(invitation).toMatch(/^mobius1_[\w-]+\n$/);
    await west.start(second.replace('INVITATION', invitation.trim()).replace('10.2.0.11', PRIVATE));
    const token = `-token=${east.managementToken()}`;
    for (const [host, other] of [
      [west, 'east'],
      [east, 'west'],
    ] as const) {
      const reads = async () =>
        (await host.run(`catalog nodes -datacenter=${other} ${token}`)).stdout.includes(PRIVATE);
      await until(`a read of ${other}`, READY_MS, reads);
    }
    figure(`from the first line until both read each other: ${Date.now() - beganMs} ms`);

    const serve = 'http.createServer((_, reply) => reply.end("hello")).listen(9090, "127.0.0.1")';
    west.launch([process.execPath, '-e', serve]);
    await west.output(expose);
    await east.output(reach);
    await until('the call of the README', READY_MS, async () => {
      const { lines, ended } = east.launch(['curl', '-s', '-w', '\\n', '127.0.0.1:9191']);
      await ended;
      return lines.includes('hello');
    });

    for (const host of [east, west]) {
      expect((await host.run('kv put -token= greeting hello')).stderr).toContain('403');
      expect(await host.output(`kv put ${token} greeting hello`)).toContain('Success');
    }
    expect((await east.run('acl bootstrap')).stderr).toContain('no longer allowed');
    const open = `kv get -http-addr=${PRIVATE}:8500 ${token} greeting`;
    expect((await west.run(open)).stderr).toContain('connection refused');
    for (const router of routers) {
      expect(within(router, 'nft list table ip nat').match(/packets \d+/g)).toEqual([
        'packets 0',
        'packets 0',
      ]);
    }
  },
);
