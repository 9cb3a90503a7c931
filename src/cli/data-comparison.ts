/** Asks the agent to compare or repair the data of its servers, and words the answers. */

import { printable } from '../base/text/printable.ts';
import {
  COMPARISON_LIMIT_MS,
  type ComparedServer,
  type DataComparison,
  type DataRepair,
  type RecordDifference,
  type RecordDifferences,
} from '../model/cluster/comparison.ts';
import { isUnknownMethod } from '../rpc/errors.ts';
import { UnexpectedStatusError } from '../wire/http/client.ts';
import type { AgentApi, Query } from './agent-api.ts';
import { columns } from './columns.ts';
import { CommandError } from './command.ts';

/** Neither the agent nor any of its servers is of a release that compares. */
export class CannotCompareError extends CommandError {}

export function requestComparison(api: AgentApi, query: Query = {}): Promise<DataComparison> {
  return request(api, 'GET', '/v1/operator/raft/compare', query);
}

export function requestRepair(api: AgentApi, query: Query): Promise<DataRepair> {
  return request(api, 'PUT', '/v1/operator/raft/repair', query);
}

async function request(api: AgentApi, method: 'GET' | 'PUT', path: string, query: Query) {
  const { status, body } = await api.ask({ method, path, query, timeoutMs: COMPARISON_LIMIT_MS });
  const text = body.toString('utf8');
  if (status === 200) return JSON.parse(text);
  if (status !== 404 && !isUnknownMethod(text)) throw new UnexpectedStatusError(status, text);
  throw new CannotCompareError(
    'This agent or its servers run Consul, which cannot compare. Run the command on a server of this release.',
  );
}

export function comparisonTable({ Servers }: DataComparison): string {
  const rows = Servers.map((server) => [
    printable(server.Node),
    server.Leader ? 'leader' : 'follower',
    describeState(server),
  ]);
  return `${columns([['Server', 'Role', 'Data'], ...rows])}\n`;
}

export function describeState({ State, Tables, Reason }: ComparedServer): string {
  const state = State === 'different' ? `different in ${Tables.join(', ')}` : State;
  return printable(Reason === '' ? state : `${state}: ${Reason}`);
}

export function differencesTable({ Count, Records }: RecordDifferences): string {
  const describe = ({ OnlyOn, Fields }: RecordDifference): string =>
    OnlyOn === '' ? Fields.join(', ') : `only on ${OnlyOn}`;
  const rows = Records.map((one) => [one.Table, one.Name, describe(one)].map(printable));
  const more = Count > Records.length ? `and ${Count - Records.length} more\n` : '';
  return `${columns([['Table', 'Record', 'Difference'], ...rows])}\n${more}`;
}
