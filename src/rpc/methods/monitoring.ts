/**
 * The methods behind `mobius top` and the scrape of all datacenters. Any server answers, and asks the
 * others, because both are needed most when there is no leader.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import { Load, type LoadRow } from '../../model/cluster/load.ts';
import { MetricsRequest, ScrapedDatacenter, Series } from '../../model/federation/metrics.ts';
import { bytes, list } from '../../wire/msgpack/schema.ts';
import { ONLY_READS } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import type { Needs } from '../needs.ts';

export const OPERATOR_SERVER_LOAD: RpcMethod<DCSpecificRequest, Load> = {
  name: 'Operator.ServerLoad',
  request: DCSpecificRequest,
  reply: Load,
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { rights: () => [['operator:read']], shown: readableLoad },
  routing: { to: 'here', access: 'read' },
};

export const OPERATOR_LOAD: RpcMethod<DCSpecificRequest, Load> = {
  ...OPERATOR_SERVER_LOAD,
  name: 'Operator.Load',
  routing: { to: 'datacenter', access: 'read' },
};

function readableLoad(load: Load, may: Authorizer): Load {
  const shown = (isReadable: (description: string) => boolean) => (row: LoadRow) =>
    isReadable(row.Description) ? row : { ...row, Description: '' };
  return {
    ...load,
    Tokens: load.Tokens.map(shown(() => may.allows('acl:read'))),
    Nodes: load.Nodes.map(shown((node) => may.allows('node:read', node))),
  };
}

/** A scrape that lacked some services would look healthy, so a token must be able to read all. */
const SCRAPING: Needs<MetricsRequest, never> = {
  rights: () => [['operator:read'], ['service:read-all'], ['node:read-all']],
};

export const OPERATOR_SERVER_METRICS: RpcMethod<MetricsRequest, readonly Series[]> = {
  name: 'Operator.ServerMetrics',
  request: MetricsRequest,
  reply: list(Series),
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: SCRAPING,
  routing: { to: 'here', access: 'read' },
};

/** The reply is compressed, since it crosses the WAN at each scrape. */
export const OPERATOR_DATACENTER_METRICS: RpcMethod<MetricsRequest, ScrapedDatacenter['Packed']> = {
  name: 'Operator.DatacenterMetrics',
  request: MetricsRequest,
  reply: list(bytes),
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: SCRAPING,
  routing: { to: 'datacenter', access: 'read' },
};

export const OPERATOR_FEDERATION_METRICS: RpcMethod<MetricsRequest, readonly ScrapedDatacenter[]> =
  {
    name: 'Operator.FederationMetrics',
    request: MetricsRequest,
    reply: list(ScrapedDatacenter),
    effect: ONLY_READS,
    sinceProtocol: 1,
    needs: SCRAPING,
    routing: { to: 'datacenter', access: 'read' },
  };
