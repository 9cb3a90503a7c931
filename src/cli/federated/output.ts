/** What `start` prints for a node of a federation. */

import { quoted, quotedInSentence } from '../../base/shell/words.ts';
import { joinHostPort } from '../../base/text/host-port.ts';
import { MOBIUS_VERSION } from '../../base/version.ts';
import { DEFAULT_API } from '../connection.ts';
import { apiOf, type NodeFacts, pageRows, readyFields } from '../first-steps.ts';
import type { GatewayPlace } from './gateway-place.ts';

export interface FederatedFacts extends NodeFacts {
  readonly gateway: GatewayPlace | undefined;
  /** Absolute path of the management token; absent if this folder has none. */
  readonly tokenFile: string | undefined;
}

function suggestions(
  { program, plan, tokenFile }: FederatedFacts,
  quote: typeof quoted,
): readonly string[] {
  const api = apiOf(plan);
  return [
    ...(api === DEFAULT_API ? [] : [`export CONSUL_HTTP_ADDR=${quote(api)}`]),
    `export CONSUL_HTTP_TOKEN_FILE=${quote(tokenFile ?? 'management.token')}`,
    `${program} federation status`,
    `${program} federation invite NAME`,
  ];
}

function gatewayText({ gateway }: FederatedFacts): string | undefined {
  if (gateway === undefined) return undefined;
  const listeners = gateway.listenAt.map(({ host, port }) => joinHostPort(host, port));
  const far = gateway.wanAddress && `for other datacenters ${gateway.wanAddress}`;
  return `${listeners.join(' and ')}, ${far || 'only dials out to other datacenters'}`;
}

export function federatedWelcome(facts: FederatedFacts): string {
  const { plan, folder, continues, tokenFile, agent, readyMs } = facts;
  const rows = [
    ...pageRows(plan),
    ['HTTP API', `${apiOf(plan)} (needs a token)`],
    ['Web page', `${apiOf(plan)}/ui/`],
    ['Gateway', gatewayText(facts)],
    [
      'Token',
      tokenFile
        ? `${tokenFile} has all rights, in every datacenter`
        : 'copy management.token from the first server of the federation',
    ],
    ['Data', `${folder} (${continues ? 'goes on with what was there' : 'new'})`],
    ['Inspector', agent.inspector?.url],
  ] as const;
  const role = plan.role === 'server' ? 'server' : 'client agent';
  return [
    `mobius ${MOBIUS_VERSION}: ${role} ${plan.node.name} in datacenter ${plan.datacenter}, ready in ${(readyMs / 1000).toFixed(1)} s`,
    '',
    ...rows.flatMap(([label, text]) => (text === undefined ? [] : `  ${label.padEnd(11)}${text}`)),
    '',
    'Try, in another terminal:',
    '',
    ...suggestions(facts, quoted).map((line) => `  ${line}`),
    '',
    'Ctrl-C stops the node. The same command starts it again, with its data.',
    '\n',
  ].join('\n');
}

/** The same facts as fields of a log line. */
export function federatedFields(facts: FederatedFacts): Readonly<Record<string, unknown>> {
  return {
    ...readyFields(facts),
    role: facts.plan.role,
    gateway: gatewayText(facts),
    management_token_file: facts.tokenFile,
    // A log escapes the backslashes of a field.
    try: suggestions(facts, quotedInSentence),
  };
}
