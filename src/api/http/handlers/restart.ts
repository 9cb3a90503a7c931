/** `/v1/operator/restart`: the release of each node, and the order to restart one. */

import type { Member } from '../../../model/cluster/member.ts';
import type { AutopilotServerHealth } from '../../../model/cluster/operator.ts';
import { releaseOf, runOf } from '../../../model/cluster/release.ts';
import { RestartNode, SERVERS_WITHOUT_PAUSE } from '../../../model/cluster/restart.ts';
import { list } from '../../../model/json/output.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import { ONLY_READS } from '../../../rpc/effect.ts';
import { OPERATOR_SERVER_HEALTH } from '../../../rpc/methods/operator.ts';
import { RESTART_ORDER } from '../../../rpc/methods/restart.ts';
import type { HttpContext } from '../context.ts';
import { type HttpAnswer, type HttpRequest, jsonAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import { plainRequest } from '../options.ts';
import { text } from '../parameters.ts';
import { call, given } from '../plain-operations.ts';
import { everywhere } from '../rights.ts';

const nodesJson = list(jsonOf(RestartNode));

export const RESTART_ROUTES = routesOf({
  'GET /v1/operator/restart': {
    says: 'Lists all nodes of the local datacenter with their releases, and which can restart themselves.',
    effect: ONLY_READS,
    rights: everywhere('operator:read'),
    reply: nodesJson,
    handler: nodes,
  },
  'PUT /v1/operator/restart': call({
    says: 'Orders one node to restart. It does not check that the datacenter can spare the node.',
    parameters: { node: text('Its name.'), run: text('Its `Run` in the list.') },
    rpc: RESTART_ORDER,
    fields: ({ http }) => ({
      Node: given(http.query.get('node'), 'node'),
      Run: given(http.query.get('run'), 'run'),
    }),
  }),
});

/** The agent answers from its own members, so that a leader of any release will do. */
async function nodes(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const { agent, rpc } = context;
  const request = { ...plainRequest(http, context), Datacenter: agent.own.datacenter };
  const servers = (await rpc.call(OPERATOR_SERVER_HEALTH, request, http.signal)).Servers ?? [];
  // Autopilot removes a dead server, and the two that remain then look like a whole, healthy group.
  const lacksServers = servers.length < SERVERS_WITHOUT_PAUSE;
  const members = agent
    .members('lan')
    .filter(({ status, tags }) => status !== 'left' || (lacksServers && tags['role'] === 'consul'));
  const known = members.map((member) => nodeOf(member, servers));
  const unknown = servers
    .filter(({ ID }) => !known.some((node) => node.ID === ID))
    .map(({ Name, ID }) =>
      RestartNode.of({ Node: Name || ID, ID, Role: 'server', Status: 'unknown' }),
    );
  return jsonAnswer(nodesJson.text([...known, ...unknown]));
}

function nodeOf(
  { name, tags, status }: Member,
  servers: readonly AutopilotServerHealth[],
): RestartNode {
  const isServer = tags['role'] === 'consul';
  const server = isServer ? servers.find(({ ID }) => ID === tags['id']) : undefined;
  const role = server?.Leader ? 'leader' : 'server';
  return {
    Node: name,
    ID: tags['id'] ?? '',
    Role: isServer ? role : 'client',
    Status: status,
    Release: releaseOf(tags),
    Run: runOf(tags),
    Healthy: status === 'alive' && (!isServer || (server?.Healthy === true && server.Voter)),
  };
}
