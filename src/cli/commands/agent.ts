/** `agent`: runs a server or client until it is stopped. */

import type { ReadWith } from '../../../actors/agent/auto-config.ts';
import type { RunningAgent } from '../../../actors/assembly/start.ts';
import type { AddressMove } from '../../agent/host-address.ts';
import { CONSUL_VERSION, MOBIUS_VERSION } from '../../base/version.ts';
import { watchFiles } from '../../config/file-watch.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { AGENT_FLAGS } from '../../config/flags.ts';
import type { Fragment } from '../../config/fragment.ts';
import { loadPlan, requestOfFlags } from '../../config/load.ts';
import type { AgentPlan } from '../../config/plan.ts';
import { readAgain, worldForReloads } from '../../config/reload.ts';
import { tlsPaths } from '../../config/tls-plan.ts';
import {
  type AgentSurroundings,
  logSettingsOf,
  openLogOf,
  type RunEnd,
  runAgent,
  untilExit,
} from '../agent-process.ts';
import { type Command, CommandError, type Terminal } from '../command.ts';
import { inspectAddress, inspectFlags } from '../inspect-flags.ts';
import { obstacleInSettings } from '../moved-settings.ts';
import { refusalText, settingsTable } from '../settings-table.ts';

/** `args` are the arguments after `agent`; configuration files are read in their order. */
export function agentCommand(
  surroundings: AgentSurroundings,
  args: () => readonly string[],
): Command {
  return {
    path: ['agent'],
    does: 'runs',
    json: 'writes a log',
    synopsis: 'Runs a server or a client agent, with the flags and files of Consul',
    group: 'Start',
    explanation: `
Takes Consul's configuration files and flags. Use it if you manage
certificates and tokens yourself, or come from Consul; "mobius start" needs no
configuration.

TLS, the gossip key and ACLs are off until you set them. "mobius validate"
checks the files, and -plan prints each setting with its source.`,
    examples: [
      '-dev',
      '-config-dir=/etc/mobius',
      '-data-dir=/var/lib/mobius -retry-join=10.1.0.11',
    ],
    parameters: '',
    flags: [...AGENT_FLAGS, ...inspectFlags('agent')],
    run: (flags, terminal) =>
      untilExit((move) => runOnce(surroundings, { flags, terminal, args: args(), move })),
  };
}

interface Order {
  readonly flags: Flags;
  readonly terminal: Terminal;
  readonly args: readonly string[];
  readonly move: AddressMove | undefined;
}

async function runOnce(
  surroundings: AgentSurroundings,
  { flags, terminal, args, move }: Order,
): Promise<RunEnd> {
  const { world, hostname, introToken } = surroundings;
  const request = requestOfFlags(flags, args);
  if ('refusal' in request) throw new CommandError(`==> ${request.refusal}`);
  let sent: Fragment | undefined;
  const loaded = await loadPlan({ ...request, introToken }, world, hostname);
  const later = worldForReloads(world);
  const load = (from = sent) => loadPlan({ ...request, introToken, sent: from }, later, hostname);
  for (const warning of loaded.warnings) terminal.err(`==> ${warning}\n`);
  if (!loaded.ok) throw new CommandError(`==> ${refusalText(loaded)}`);
  const { plan } = loaded;
  if (flags.bool('plan')) {
    terminal.out(settingsTable(loaded.given));
    return 0;
  }
  terminal.out('==> Starting mobius agent...\n');
  const log = openLogOf(surroundings, plan);
  let running = loaded.settings;
  const readWith: ReadWith = async (fragment) => {
    const read = await load(fragment);
    if (!read.ok) throw new Error(`with the settings from the servers: ${read.text.trim()}`);
    sent = fragment;
    running = read.settings;
    return { plan: read.plan, material: read.tls };
  };
  let stopWatching = (): void => {};
  return runAgent(surroundings, {
    plan,
    material: loaded.tls,
    log,
    readAgain: () => readAgain(() => load(), running),
    planAccepted: (accepted) => log.setLevel(logSettingsOf(accepted).level),
    readWith,
    move,
    checkMove: (from, to) => obstacleInSettings(load, from, to.address),
    inspectAt: inspectAddress(flags, 'agent'),
    started: (agent) => {
      terminal.out(banner(agent));
      if (plan.autoReload) stopWatching = reloadOnChange(agent, later, request.paths, plan);
    },
  }).finally(() => stopWatching());
}

/** A changed file triggers the same reload as SIGHUP. */
function reloadOnChange(
  agent: RunningAgent,
  { disk, clock }: AgentSurroundings['world'],
  configured: readonly string[],
  { tls }: AgentPlan,
): () => void {
  const paths = [...configured, ...tlsPaths(tls)];
  const post = agent.bus.postFor('process');
  const changed = (): void => post.send('reload', { type: 'reload.requested', signal: 'SIGHUP' });
  const trees = [tls, tls.https, tls.grpc].flatMap(({ caPath }) => caPath ?? []);
  return watchFiles({ disk, clock, paths, trees: [...new Set(trees)], changed });
}

/** Column to which labels are right-aligned, as in Consul's banner. */
const LABEL_COLUMN = 18;

function banner(agent: RunningAgent): string {
  const { plan } = agent;
  const server = plan.role === 'server';
  const { ports, addresses } = plan;
  const port = (value: number | null): string => String(value ?? -1);
  // Ports without a listener are shown as -1, whatever the configuration says.
  const dns = agent.root.actor.system.get('dns-listener') === undefined ? null : ports.dns;
  const listeners = `HTTP: ${port(ports.http)}, HTTPS: ${port(ports.https)}, gRPC: ${port(ports.grpc)}, DNS: ${port(dns)}`;
  const tlsIn = plan.tls.verifyIncoming || plan.tls.verifyIncomingRpc;
  const rows: readonly (readonly [string, string])[] = [
    ['Version', `'${MOBIUS_VERSION}' (speaks as Consul ${CONSUL_VERSION})`],
    ['Node ID', `'${agent.nodeId}'`],
    ['Node name', `'${plan.node.name}'`],
    ['Datacenter', `'${plan.datacenter}' (Segment: '${server ? '<all>' : ''}')`],
    ['Server', `${server} (Bootstrap: ${plan.bootstrap.kind === 'single'})`],
    ['Client Addr', `[${addresses.client.join(' ')}] (${listeners})`],
    [
      'Cluster Addr',
      `${addresses.advertiseLan} (LAN: ${ports.serfLan}, WAN: ${port(ports.serfWan)})`,
    ],
    [
      'Encrypt',
      `Gossip: ${plan.gossip.encryptKey !== undefined}, TLS-Outgoing: ${plan.tls.verifyOutgoing}, ` +
        `TLS-Incoming: ${tlsIn}, Auto-Encrypt-TLS: ${plan.autoEncrypt.tls || plan.autoEncrypt.allowTls}`,
    ],
    ...(agent.inspector === undefined ? [] : [['Inspector', agent.inspector.url] as const]),
  ];
  const lines = rows.map(([label, text]) => `${label.padStart(LABEL_COLUMN)}: ${text}\n`).join('');
  return `${lines}\n==> Log data will now stream in as it occurs:\n\n`;
}
