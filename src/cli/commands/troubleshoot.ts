/**
 * `troubleshoot`: finds out why a service does not reach another one. `call` tries a call,
 * `ports` the ports of a server;
 * `upstreams` and `proxy` read the administration interface of a sidecar's Envoy.
 */

import { textOf } from '../../base/errors/text.ts';
import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import {
  type EnvoyConfig,
  parseCertificates,
  parseCounterSum,
  parseEnvoyConfig,
  parseHealthyEndpoints,
} from '../../mesh/troubleshoot/envoy-state.ts';
import {
  certificateFindings,
  counterFindings,
  type Finding,
  upstreamFindings,
  type WantedUpstream,
} from '../../mesh/troubleshoot/findings.ts';
import { explicitUpstreams, transparentUpstreams } from '../../mesh/troubleshoot/upstreams.ts';
import { HttpClient } from '../../wire/http/client.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, DATACENTER_FLAGS } from '../agent-api.ts';
import { columns } from '../columns.ts';
import { type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { jsonForm, printJson, wantsJson } from '../json-output.ts';
import { troubleshootCallCommand } from './troubleshoot-call.ts';
import { troubleshootPortsCommand } from './troubleshoot-ports.ts';

const DEFAULT_ADMIN = 'localhost:19000';
const REQUEST_TIMEOUT_MS = 10_000;

const ENVOY_FLAGS: readonly FlagSpec[] = [
  {
    name: 'envoy-admin-endpoint',
    kind: 'string',
    help: 'Address of Envoy’s admin interface. Also ENVOY_ADMIN_ENDPOINT.',
    fallback: DEFAULT_ADMIN,
  },
  ...[...AGENT_FLAGS, ...DATACENTER_FLAGS].map(({ name, kind }) => ({
    name,
    kind,
    help: 'This command asks only the Envoy.',
    isIgnored: true,
  })),
];

const UPSTREAMS = jsonForm('One object.', {
  Explicit: 'The IDs of the explicit upstreams.',
  Transparent: 'Those of a transparent proxy, with addresses, virtual and clusters.',
});

const FINDINGS = jsonForm('A list with one object for each thing that was checked.', {
  ok: 'Whether it is in order.',
  text: 'What was found.',
  actions: 'What can be done about it.',
});

export function troubleshootCommands(world: World): readonly Command[] {
  return [
    troubleshootCallCommand(world.disk),
    troubleshootPortsCommand(world),
    upstreamsCommand(),
    proxyCommand(world),
  ];
}

type ReadEnvoy = (path: string) => Promise<unknown>;

/** Runs `work` with a function that reads JSON from the Envoy of the flags. */
async function withEnvoy<T>(
  flags: Flags,
  { environment }: Terminal,
  work: (read: ReadEnvoy) => Promise<T>,
): Promise<T> {
  const address =
    flags.string('envoy-admin-endpoint') || environment['ENVOY_ADMIN_ENDPOINT'] || DEFAULT_ADMIN;
  if (!/:\d+$/.test(address)) {
    throw new CommandError(
      `Invalid Envoy Admin endpoint: address ${address}: missing port in address`,
    );
  }
  const client = new HttpClient({ url: `http://${address}` });
  try {
    return await work(async (path) => {
      const request = { method: 'GET', path, timeoutMs: REQUEST_TIMEOUT_MS } as const;
      return JSON.parse((await client.expectOk(request)).body.toString('utf8')) as unknown;
    });
  } finally {
    client.close();
  }
}

async function readConfig(read: ReadEnvoy): Promise<EnvoyConfig> {
  try {
    return parseEnvoyConfig(await read('/config_dump'));
  } catch (error) {
    const text = `unable to get Envoy config dump: cannot connect to Envoy: ${textOf(error)}`;
    throw new CommandError(text, { cause: error });
  }
}

function upstreamsCommand(): Command {
  return {
    path: ['troubleshoot', 'upstreams'],
    does: 'reads',
    synopsis: 'Lists the upstreams of a sidecar’s Envoy',
    group: 'Services',
    examples: [''],
    parameters: '',
    flags: ENVOY_FLAGS,
    json: UPSTREAMS,
    run: async (flags, terminal) => {
      const config = await withEnvoy(flags, terminal, readConfig);
      const explicit = explicitUpstreams(config);
      const transparent = transparentUpstreams(config);
      if (wantsJson(flags)) {
        printJson(terminal, UPSTREAMS, { Explicit: explicit, Transparent: transparent });
        return 0;
      }
      terminal.out(`==> Upstreams (explicit upstreams only) (${explicit.length})\n\n`);
      for (const id of explicit) terminal.out(`  ${id}\n`);
      terminal.out(`==> Upstream IPs (transparent proxy only) (${transparent.length})\n`);
      const rows = transparent.map(({ addresses, virtual, clusters }) => [
        addresses.join(', '),
        String(virtual),
        clusters.join(', '),
      ]);
      terminal.out(`${columns([['IPs', 'Virtual', 'Cluster Names'], ...rows])}\n`);
      terminal.out(
        '\nIf an upstream of a transparent proxy is missing:\n' +
          '  -> Check intentions: only services that they allow are upstreams.\n' +
          '  -> Look up the name that the service calls: its address must be in the list.\n',
      );
      return 0;
    },
  };
}

function proxyCommand({ clock }: World): Command {
  return {
    path: ['troubleshoot', 'proxy'],
    does: 'reads',
    synopsis: 'Checks why a sidecar’s Envoy does not reach an upstream',
    examples: ['-upstream-envoy-id=db'],
    parameters: '',
    flags: [
      {
        name: 'upstream-envoy-id',
        kind: 'string',
        help: 'The upstream, as `troubleshoot upstreams` lists it. Also UPSTREAM_ENVOY_ID.',
      },
      {
        name: 'upstream-ip',
        kind: 'string',
        help: 'Address of the upstream of a transparent proxy. Also UPSTREAM_IP.',
      },
      ...ENVOY_FLAGS,
    ],
    json: FINDINGS,
    run: async (flags, terminal) => {
      const wanted = wantedUpstream(flags, terminal);
      const findings = await withEnvoy(flags, terminal, (read) =>
        findingsOf(read, wanted, clock.now()),
      );
      if (wantsJson(flags)) {
        printJson(terminal, FINDINGS, findings);
        return 0;
      }
      terminal.out('==> Validation\n');
      for (const { ok, text, actions } of findings) {
        terminal.out(` ${ok ? '✓' : '!'} ${text}\n`);
        for (const action of actions) terminal.out(`  -> ${action}\n`);
      }
      if (findings.every(({ ok }) => ok)) {
        terminal.out(
          '  If the upstream still does not respond:\n' +
            '  -> Check that an intention allows connections from this service to it\n' +
            '  -> For a transparent proxy: check that its name resolves to the checked address\n',
        );
      }
      return 0;
    },
  };
}

function wantedUpstream(flags: Flags, { environment }: Terminal): WantedUpstream {
  const id = flags.string('upstream-envoy-id') || environment['UPSTREAM_ENVOY_ID'];
  if (id) return { id };
  const address = flags.string('upstream-ip') || environment['UPSTREAM_IP'];
  if (address) return { address };
  throw new UsageError(
    '-upstream-envoy-id OR -upstream-ip is required.\n' +
      'Please run `troubleshoot upstreams` to find the corresponding upstream.',
  );
}

async function findingsOf(
  read: ReadEnvoy,
  wanted: WantedUpstream,
  nowMs: number,
): Promise<readonly Finding[]> {
  const config = await readConfig(read);
  const count = async (filter: string): Promise<number> =>
    parseCounterSum(await read(`/stats?format=json&type=Counters&filter=${filter}`));
  return [
    ...certificateFindings(parseCertificates(await read('/certs')), nowMs),
    ...counterFindings(await count('update_rejected'), await count('upstream_cx_connect_fail')),
    ...upstreamFindings(config, parseHealthyEndpoints(await read('/clusters?format=json')), wanted),
  ];
}
