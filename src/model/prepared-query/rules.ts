/** Validates prepared queries. The form of a template is validated by the store, which compiles it. */

import { durationViolation, parseGoDuration } from '../../base/go/duration.ts';
import { nodeMetaViolation } from '../catalog/metadata.ts';
import type { PreparedQuery } from './prepared-query.ts';
import { isTemplate, templateViolation } from './template.ts';

/** Replaces the token in responses to callers that may not read it. */
const REDACTED_TOKEN = '<hidden>';

/** Why a query is invalid, in Consul's words; `null` for a valid one. */
export function queryViolation(query: PreparedQuery): string | null {
  const { Name, Session, Token, Service, DNS } = query;
  if (Name === '' && !isTemplate(query) && Session === '') return 'Must be bound to a session';
  if (Token === REDACTED_TOKEN) {
    return `Bad Token '${Token}', it looks like a query definition with a redacted token was submitted`;
  }
  if (Service.Service === '') return 'Must provide a Service name to query';
  const { NearestN, Datacenters, Targets } = Service.Failover;
  if (NearestN < 0) return `Bad NearestN '${NearestN}', must be >= 0`;
  if (Targets?.length && (NearestN !== 0 || Datacenters?.length)) {
    return 'Targets cannot be populated with NearestN or Datacenters';
  }
  if (Targets?.some(({ Peer, Datacenter }) => Peer !== '' && Datacenter !== '')) {
    return 'a failover target has either a Peer or a Datacenter';
  }
  return nodeMetaViolation(Service.NodeMeta) ?? ttlViolation(DNS.TTL) ?? templateViolation(query);
}

function ttlViolation(ttl: string): string | null {
  if (ttl === '') return null;
  const nanoseconds = parseGoDuration(ttl);
  if (nanoseconds === null) return `Bad DNS TTL '${ttl}': ${durationViolation(ttl)}`;
  return nanoseconds < 0 ? `DNS TTL '${nanoseconds}', must be >=0` : null;
}
