/** `connect redirect-traffic`: writes the firewall rules for a transparent proxy. The flags are Consul's. */

import { textOf } from '../../base/errors/text.ts';
import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import {
  ENTRANCES,
  type Redirection,
  redirectionRules,
  removalRules,
} from '../../mesh/envoy/redirection.ts';
import { Settings } from '../../mesh/xds/settings.ts';
import { OUTBOUND_PORT } from '../../model/catalog/service-parts.ts';
import { ipFamily } from '../../model/ip.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, usingAgent } from '../agent-api.ts';
import { type Command, UsageError } from '../command.ts';
import { portOf } from '../envoy/flags.ts';
import { refusal } from '../gateway-flags.ts';

const PORT_MAX = 65_535;
const OUTPUT_BYTES_MAX = 4_096;
const IPTABLES_MS_MAX = 60_000;

const FLAGS: readonly FlagSpec[] = [
  { name: 'proxy-uid', kind: 'string', help: 'User that runs the proxy. Required.' },
  { name: 'proxy-id', kind: 'string', help: 'ID of the proxy, whose registration has the ports.' },
  { name: 'node-name', kind: 'string', help: 'Node of a proxy that is only in the catalog.' },
  { name: 'proxy-inbound-port', kind: 'int', help: 'Public port of the proxy, without -proxy-id.' },
  {
    name: 'proxy-outbound-port',
    kind: 'int',
    help: 'Port for outgoing connections, without -proxy-id.',
    fallback: String(OUTBOUND_PORT),
  },
  {
    name: 'exclude-inbound-port',
    kind: 'list',
    help: 'Port that is reached directly, as 22 for SSH.',
  },
  { name: 'exclude-outbound-port', kind: 'list', help: 'Port that is dialed directly.' },
  { name: 'exclude-outbound-cidr', kind: 'list', help: 'Network that is dialed directly.' },
  { name: 'exclude-ipv6', kind: 'bool', help: 'Lets all IPv6 pass, without intentions.' },
  { name: 'exclude-uid', kind: 'list', help: "User whose connections pass, such as the agent's." },
  { name: 'consul-dns-ip', kind: 'string', help: 'Address that gets the DNS questions.' },
  { name: 'consul-dns-port', kind: 'int', help: 'Port that gets the questions for that address.' },
  { name: 'netns', kind: 'string', help: 'Path of the network namespace that gets the rules.' },
];

type ProxyPorts = Pick<Redirection, 'inboundPort' | 'outboundPort' | 'excludedInboundPorts'>;

export function connectRedirectCommand(world: World): Command {
  return {
    path: ['connect', 'redirect-traffic'],
    does: 'acts',
    undo: {
      never: 'the rules stay until you delete them with iptables, or their network namespace ends',
    },
    json: 'answers with its exit code',
    synopsis: 'Sends the TCP connections of this host through a transparent proxy',
    examples: ['-proxy-uid=envoy -proxy-id=web-sidecar-proxy -exclude-inbound-port=22'],
    parameters: '',
    flags: [...FLAGS, ...AGENT_FLAGS],
    run: async (flags, terminal) => {
      const given = givenRedirection(flags);
      const id = flags.string('proxy-id') ?? '';
      const apply = async (ports: ProxyPorts): Promise<number> => {
        const excludedInboundPorts = [...ports.excludedInboundPorts, ...given.excludedInboundPorts];
        const wanted = { ...given, ...ports, excludedInboundPorts };
        await writeRules(world, flags, 'iptables', (present) =>
          redirectionRules(wanted, present, 4),
        );
        const note = await redirectIpv6(world, flags, wanted);
        terminal.out('    Successfully applied traffic redirection rules\n');
        if (note !== '') terminal.err(`${note}\n`);
        return 0;
      };
      if (id === '') return apply({ ...given, excludedInboundPorts: [] });
      return usingAgent({ flags, terminal, disk: world.disk }, async (api) =>
        apply(await registeredPorts(api, id, flags.string('node-name') ?? '')),
      );
    },
  };
}

/** The values become words of rules, so each must have its form. */
function givenRedirection(flags: Flags): Redirection {
  const checked = (name: string, form: string, isValid: (text: string) => boolean) => {
    const values = name === 'proxy-uid' ? [flags.string(name) ?? ''] : flags.list(name);
    const bad = values.find((value) => !isValid(value));
    if (bad !== undefined) throw refusal(`-${name} must be ${form}, not ${JSON.stringify(bad)}`);
    return values;
  };
  const users = (name: string) =>
    checked(name, 'the name or number of a user', (text) => /^\w[\w.-]*$/.test(text));
  const ports = (name: string) => checked(name, 'a port, or a range as in 8000:8010', isPorts);
  if (!flags.string('proxy-uid')) throw new UsageError('==> -proxy-uid is required');
  const inboundPort = portOf(flags, 'proxy-inbound-port');
  const outboundPort = portOf(flags, 'proxy-outbound-port') || OUTBOUND_PORT;
  if (!flags.string('proxy-id')) {
    if (inboundPort === 0) throw refusal('either -proxy-id or -proxy-inbound-port are required');
    if (flags.string('node-name')) throw refusal('-node-name needs -proxy-id');
  } else if (inboundPort !== 0 || outboundPort !== OUTBOUND_PORT) {
    throw refusal('with -proxy-id the ports are those of the registration: remove -proxy-…-port');
  }
  const [address, port] = [flags.string('consul-dns-ip') ?? '', portOf(flags, 'consul-dns-port')];
  if (address !== '' && ipFamily(address) !== 4) {
    throw refusal('-consul-dns-ip must be an IPv4 address');
  }
  return {
    proxyUser: users('proxy-uid').join(),
    inboundPort,
    outboundPort,
    excludedInboundPorts: ports('exclude-inbound-port'),
    excludedOutboundPorts: ports('exclude-outbound-port'),
    excludedNetworks: checked('exclude-outbound-cidr', 'an IP address or network', isNetwork),
    excludedUsers: users('exclude-uid'),
    dns: address === '' && port === 0 ? null : { address: address || '127.0.0.1', port },
  };
}

function isPorts(text: string): boolean {
  return /^\d+(:\d+)?$/.test(text) && text.split(':').every((one) => Number(one) <= PORT_MAX);
}

function isNetwork(text: string): boolean {
  const [, address = '', bits = '0'] = /^([\da-f.:]+)(?:\/(\d{1,3}))?$/i.exec(text) ?? [];
  return ipFamily(address) !== 0 && Number(bits) <= (ipFamily(address) === 4 ? 32 : 128);
}

/** Envoy's own listeners for metrics and exposed paths are reached without the mesh. */
async function registeredPorts(api: AgentApi, id: string, node: string): Promise<ProxyPorts> {
  const service =
    node === ''
      ? await api.read('GET /v1/agent/service/{id}', { id })
      : (
          await api.read('GET /v1/catalog/node-services/{node}', {
            node,
            'merge-central-config': true,
          })
        )?.Services?.find(({ ID }) => ID === id);
  if (service?.Kind !== 'connect-proxy' || !service.Proxy) {
    throw refusal(`no sidecar proxy is registered with the ID ${JSON.stringify(id)}`);
  }
  const { Config, Expose, TransparentProxy, DestinationServiceID } = service.Proxy;
  const config = new Settings((Config ?? {}) as never);
  const checks = Expose?.Checks && node === '' ? await api.read('GET /v1/agent/checks') : {};
  const open = [
    ...['envoy_prometheus_bind_addr', 'envoy_stats_bind_addr'].map((key) =>
      Number(/:(\d+)$/.exec(config.text(key))?.[1] ?? 0),
    ),
    ...(Expose?.Paths ?? []).map(({ ListenerPort }) => ListenerPort),
    ...Object.values(checks)
      .filter(({ ServiceID }) => ServiceID === DestinationServiceID)
      .map(({ ExposedPort }) => ExposedPort),
  ];
  return {
    inboundPort: config.number('bind_port') || service.Port,
    outboundPort: TransparentProxy?.OutboundListenerPort || OUTBOUND_PORT,
    excludedInboundPorts: open.filter(Boolean).map(String),
  };
}

/**
 * Returns what the user must know about IPv6; '' on a host that has none. The rules are written
 * there too, since an address may come later. Throws if IPv6 stays open although it is not excluded.
 */
async function redirectIpv6(world: World, flags: Flags, wanted: Redirection): Promise<string> {
  const isExcluded = flags.bool('exclude-ipv6');
  const rules = (present: readonly string[]): string =>
    isExcluded ? removalRules(present) : redirectionRules(wanted, present, 6);
  const failure = await writeRules(world, flags, 'ip6tables', rules).then(() => '', textOf);
  const mayHaveIpv6 =
    Boolean(flags.string('netns')) ||
    world.network.interfaces().some(({ address, internal }) => !internal && address.includes(':'));
  if (!mayHaveIpv6) return '';
  const open = 'connections over IPv6 pass the proxy by, and no intention applies to them';
  if (isExcluded) return `Warning: ${open}.`;
  if (failure !== '') {
    throw refusal(
      `IPv4 is redirected, but ${open}. Make ip6tables work, turn IPv6 off, or accept that with -exclude-ipv6. It said: ${failure}`,
    );
  }
  return 'IPv6 is redirected too. Outgoing connections over IPv6 are refused, unless they are excluded.';
}

/** `rules` gets the entrances that an earlier run has left. */
async function writeRules(
  { programs }: World,
  flags: Flags,
  tables: 'iptables' | 'ip6tables',
  rules: (present: readonly string[]) => string,
): Promise<void> {
  const namespace = flags.string('netns');
  const run = (command: readonly string[], input = '') => {
    const words = [...(namespace ? ['nsenter', `--net=${namespace}`, '--'] : []), ...command];
    const [program] = words;
    const limits = { outputBytesMax: OUTPUT_BYTES_MAX, timeoutMs: IPTABLES_MS_MAX };
    return programs.run({ args: words, input, ...limits }).catch((cause: unknown) => {
      throw refusal(
        `${program} cannot be run, install it and run as root: ${textOf(cause)}`,
        cause,
      );
    });
  };
  const present: string[] = [];
  for (const rule of ENTRANCES) {
    const { code } = await run([tables, '--wait', '-t', 'nat', '-C', ...rule.split(' ')]);
    if (code === 0) present.push(rule);
  }
  const restore = [`${tables}-restore`, '--wait', '--noflush'];
  const { code, output } = await run(restore, rules(present));
  if (code !== 0) throw refusal(`No rule was changed: ${Buffer.from(output).toString().trim()}`);
}
