/** Prepared queries as JSON: request bodies and responses. */

import { JsonDecodeError } from '../../../base/json/parse.ts';
import { type JsonInput, list, object, str } from '../../../model/json/input.ts';
import { inputFields } from '../../../model/json/record-input.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import {
  PreparedQuery,
  PreparedQueryExecuteResponse,
  PreparedQueryExplainResponse,
  QueryFailoverOptions,
  ServiceQuery,
} from '../../../model/prepared-query.ts';

const writtenFailover = object(
  {
    ...inputFields(QueryFailoverOptions),
    Targets: list(
      object({ Peer: str, Datacenter: str }, { name: 'QueryFailoverTarget', unknown: 'refuse' }),
    ),
  },
  { name: 'QueryFailoverOptions', unknown: 'refuse' },
);

/**
 * Later clients may list targets instead of datacenters, and always send the field. Targets that
 * name datacenters become a list of datacenters; targets that name peers are refused.
 */
const failoverInput: JsonInput<ServiceQuery['Failover']> = {
  zero: () => ({ NearestN: 0, Datacenters: null }),
  read(value, path) {
    const { Targets, NearestN, Datacenters } = writtenFailover.read(value, path);
    const targets = Targets ?? [];
    if (targets.length === 0) return { NearestN, Datacenters };
    if (NearestN !== 0 || (Datacenters ?? []).length > 0) {
      throw new JsonDecodeError('Failover.Targets cannot stand beside NearestN or Datacenters');
    }
    if (targets.some(({ Peer }) => Peer !== '')) {
      throw new JsonDecodeError('Failover.Targets: peers are not supported, name datacenters');
    }
    return { NearestN, Datacenters: targets.map(({ Datacenter }) => Datacenter) };
  },
};

const serviceQueryInput = object(
  { ...inputFields(ServiceQuery), Failover: failoverInput },
  { name: 'ServiceQuery', unknown: 'refuse' },
);

/** `null` stands for an empty definition. */
export const preparedQueryInput: JsonInput<PreparedQuery> = object(
  { ...inputFields(PreparedQuery), Service: serviceQueryInput },
  { name: 'PreparedQuery', unknown: 'refuse' },
);

export const EMPTY_QUERY: PreparedQuery = PreparedQuery.of({});

export const preparedQueryJson = jsonOf(PreparedQuery);
export const queryExecuteJson = jsonOf(PreparedQueryExecuteResponse, 'stored');
export const queryExplainJson = jsonOf(PreparedQueryExplainResponse);
