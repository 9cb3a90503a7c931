/**
 * Writes the summary that `start` shows when a node of a federation is ready: as text for a
 * terminal, or as the fields of a log line.
 */

import { blank, commandLine, mobius } from '../../base/shell/command.ts';
import { quoted, quotedInSentence } from '../../base/shell/words.ts';
import { joinHostPort } from '../../base/text/host-port.ts';
import { MOBIUS_VERSION } from '../../base/version.ts';
import { DEFAULT_API, DEFAULT_DATA_DIR } from '../connection.ts';
import { apiOf, pageRows, readyFields, type StartedNode } from '../first-steps.ts';
import type { GatewayPlace } from './gateway-place.ts';

export interface StartedFederatedNode extends StartedNode {
  readonly gateway: GatewayPlace | undefined;
  /** The absolute path of the management token; absent if this data directory has none. */
  readonly tokenFile: string | undefined;
  /** Set on the first server of an untrusted site. */
  readonly isSite?: boolean;
}

function suggestions(
  { program, plan, folder, tokenFile, isSite }: StartedFederatedNode,
  quote: typeof quoted,
): readonly string[] {
  if (tokenFile === undefined) {
    // Without the management token, only these commands work, with the node's own token.
    const at = { 'data-dir': folder !== DEFAULT_DATA_DIR && folder };
    return [
      mobius('expose', { ...at, allow: blank('CALLER') }, blank('NAME'), blank('PORT')),
      mobius('reach', { ...at, as: blank('CALLER') }, blank('NAME'), blank('PORT')),
    ].map((command) => commandLine(command, program));
  }
  const api = apiOf(plan);
  return [
    ...(api === DEFAULT_API ? [] : [`export CONSUL_HTTP_ADDR=${quote(api)}`]),
    `export CONSUL_HTTP_TOKEN_FILE=${quote(tokenFile)}`,
    `${program} federation status`,
    isSite ? `${program} federation sites` : `${program} federation invite -trusted NAME`,
  ];
}

function gatewayText({ gateway }: StartedFederatedNode): string | undefined {
  if (gateway === undefined) return undefined;
  const listeners = gateway.listenAt.map(({ host, port }) => joinHostPort(host, port));
  const far = gateway.wanAddress && `for other datacenters ${gateway.wanAddress}`;
  const kept = gateway.former.flatMap(({ address, error }) => (error === '' ? address : []));
  const former = kept.length > 0 ? `, and until retired ${kept.join(' and ')}` : '';
  return `${listeners.join(' and ')}, ${far || 'only dials out to other datacenters'}${former}`;
}

export function federatedWelcome(facts: StartedFederatedNode): string {
  const { plan, folder, continues, tokenFile, agent, readyMs } = facts;
  const rows = [
    ...pageRows(plan),
    ['HTTP API', `${apiOf(plan)} (needs a token)`],
    ['Gateway', gatewayText(facts)],
    [
      'Token',
      tokenFile
        ? `${tokenFile} has all rights, ${facts.isSite ? 'in this untrusted site only' : 'in every datacenter'}`
        : 'none here; for commands other than those below, set CONSUL_HTTP_TOKEN to one from the first server',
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

/** The summary of `federatedWelcome` as the fields of a log line. */
export function federatedFields(facts: StartedFederatedNode): Readonly<Record<string, unknown>> {
  return {
    ...readyFields(facts),
    role: facts.plan.role,
    gateway: gatewayText(facts),
    management_token_file: facts.tokenFile,
    // The commands are quoted without backslashes, which the log would escape.
    try: suggestions(facts, quotedInSentence),
  };
}
