/** Goal: `connect redirect-traffic` gives iptables the rules of the proxy, and no unchecked text. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { connectRedirectCommand } from '../../src/cli/commands/connect-redirect.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import type { ProgramRequest } from '../../src/world/world.ts';
import { type BoxedServer, startBoxedServer } from '../replay/in-process.ts';
import { runLine } from '../support/agents/terminal.ts';

let server: BoxedServer;
beforeAll(async () => {
  server = await startBoxedServer('by tokens');
});
afterAll(() => server.close());

/** `checked` is the exit code of `iptables -C`: 0 if an earlier run has left its rules. */
async function redirect(line: string, checked = 1, ip6tables: 'works' | 'fails' = 'works') {
  const requests: ProgramRequest[] = [];
  const run = async (request: ProgramRequest) => {
    requests.push(request);
    const fails = ip6tables === 'fails' && request.args.includes('ip6tables-restore');
    const code = request.args.includes('-C') ? checked : Number(fails);
    return { code, timedOut: false, output: new Uint8Array(0), outputBytes: 0 };
  };
  const command = connectRedirectCommand({ ...createNodeWorld(), programs: { run } });
  const environment = { CONSUL_HTTP_ADDR: server.target.baseUrl, CONSUL_HTTP_TOKEN: 'root-token' };
  const ended = await runLine([command], `connect redirect-traffic ${line}`, environment);
  const of = (program: string) => requests.find(({ args }) => args.includes(program));
  const [rules, rules6] = ['iptables-restore', 'ip6tables-restore'].map((program) =>
    String(of(program)?.input).split('\n'),
  ) as [string[], string[]];
  return { ...ended, last: of('iptables-restore') ?? requests.at(-1), rules, rules6 };
}

it('takes the ports from the registration, and leaves those of metrics and probes open', async () => {
  const Paths = [{ Path: '/health', ListenerPort: 21_500, LocalPathPort: 80 }];
  const proxy = {
    Mode: 'transparent',
    TransparentProxy: { OutboundListenerPort: 15_002 },
    Expose: { Paths },
    Config: { envoy_prometheus_bind_addr: '0.0.0.0:9102' },
  };
  const Connect = { SidecarService: { Port: 21_001, Proxy: proxy } };
  await fetch(`${server.target.baseUrl}/v1/agent/service/register?token=root-token`, {
    method: 'PUT',
    body: JSON.stringify({ Name: 'web', Port: 80, Connect }),
  });
  const { rules } = await redirect(
    '-proxy-uid=7 -proxy-id=web-sidecar-proxy -exclude-inbound-port=22',
  );
  expect(rules.filter((rule) => rule.startsWith('-A CONSUL'))).toEqual([
    '-A CONSUL_PROXY_OUTPUT -m owner --uid-owner 7 -j RETURN',
    '-A CONSUL_PROXY_OUTPUT -d 127.0.0.1/32 -j RETURN',
    '-A CONSUL_PROXY_OUTPUT -j CONSUL_PROXY_REDIRECT',
    '-A CONSUL_PROXY_REDIRECT -p tcp -j REDIRECT --to-ports 15002',
    ...[9102, 21_500, 22].map((port) => `-A CONSUL_PROXY_INBOUND -p tcp --dport ${port} -j RETURN`),
    '-A CONSUL_PROXY_INBOUND -p tcp -j CONSUL_PROXY_IN_REDIRECT',
    '-A CONSUL_PROXY_IN_REDIRECT -p tcp -j REDIRECT --to-ports 21001',
  ]);
});

it('replaces the rules of an earlier run, in the given namespace', async () => {
  const { rules, last } = await redirect(
    '-proxy-uid=7 -proxy-inbound-port=1 -netns=/run/netns/a',
    0,
  );
  expect(last?.args.slice(0, 4)).toEqual([
    'nsenter',
    '--net=/run/netns/a',
    '--',
    'iptables-restore',
  ]);
  expect(
    rules.filter((rule) => rule.includes('PREROUTING')).map((rule) => rule.slice(0, 2)),
  ).toEqual(['-D', '-A']);
});

const IN_NAMESPACE = '-proxy-uid=7 -proxy-inbound-port=1 -netns=/run/netns/a';

it('gives IPv6 the same rules, with the addresses of its own family', async () => {
  const { rules, rules6, stderr } = await redirect(
    `${IN_NAMESPACE} -exclude-outbound-cidr=fd00::/8 -exclude-outbound-cidr=10.0.0.0/8 -consul-dns-port=8600`,
  );
  const hasAddress = (rule: string): boolean => rule.includes(' -d ');
  expect(rules6.filter((one) => !hasAddress(one))).toEqual(rules.filter((one) => !hasAddress(one)));
  expect(rules6.filter(hasAddress).map((one) => one.split(' ')[3])).toEqual([
    '::1/128',
    'fd00::/8',
  ]);
  expect(rules.join()).not.toContain('::');
  expect(stderr).toContain('IPv6 is redirected too');
});

it('fails if IPv6 stays open, unless that is the choice', async () => {
  const warned = { exit: 0, stderr: expect.stringContaining('IPv6 pass the proxy by') };
  expect(await redirect(IN_NAMESPACE, 1, 'fails')).toMatchObject({
    ...warned,
    exit: 1,
    stdout: '',
  });
  expect(await redirect(`${IN_NAMESPACE} -exclude-ipv6`, 1, 'fails')).toMatchObject(warned);
  const excluded = await redirect(`${IN_NAMESPACE} -exclude-ipv6`, 0);
  expect(excluded).toMatchObject(warned);
  expect(excluded.rules6.map((rule) => rule.slice(0, 2)).join('')).toBe('*n-D-D-D-DCO');
});

it.each([
  ['-proxy-inbound-port=1', '-proxy-uid is required'],
  ['-proxy-uid=7', 'either -proxy-id or -proxy-inbound-port'],
  ['-proxy-uid=7 -proxy-id=p -proxy-inbound-port=1', 'those of the registration'],
  ['-proxy-uid=-F -proxy-inbound-port=1', 'name or number of a user'],
  ['-proxy-uid=7 -proxy-inbound-port=1 -exclude-outbound-port=70000', 'must be a port'],
  ['-proxy-uid=7 -proxy-inbound-port=1 -exclude-outbound-cidr=::1/129', 'an IP address or network'],
  ['-proxy-uid=7 -proxy-inbound-port=1 -consul-dns-ip=dns.example', 'IPv4'],
])('refuses %s before it runs anything', async (line, text) => {
  const { exit, stderr, last } = await redirect(line);
  expect({ exit, stderr, last }).toEqual({ exit: 1, stderr: expect.stringContaining(text) });
});
