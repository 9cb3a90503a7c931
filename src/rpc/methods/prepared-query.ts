/** `PreparedQuery.*`: queries that are stored on the servers and executed by name. */

import { HIDDEN_SECRET } from '../../acl/builtin.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import {
  IndexedPreparedQueries,
  PreparedQueryExecuteRemoteRequest,
  PreparedQueryExecuteRequest,
  PreparedQueryExecuteResponse,
  PreparedQueryExplainResponse,
  PreparedQueryRequest,
  PreparedQuerySpecificRequest,
} from '../../model/prepared-query/prepared-query.ts';
import { str } from '../../wire/msgpack/schema.ts';
import { idBeginning, ONLY_READS, phrase } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { denied, type Needs } from '../needs.ts';
import { mayApplyQuery } from '../permits/query.ts';
import { shownQuery } from '../visible.ts';

/**
 * Any caller may execute a query. The instances are filtered by the token stored in the query, else
 * by the caller's token. This happens before they are counted: if none are left, the query fails
 * over to other datacenters.
 */
const JUDGED_WHILE_RUN: Needs<unknown, never> = { rights: () => [] };

const hasToken = ({ Token }: { readonly Token: string }): boolean =>
  Token !== '' && Token !== HIDDEN_SECRET;

/** The error for a query that does not exist. */
export const QUERY_NOT_FOUND = 'Query not found';

/** Returns the ID of the query. */
export const PREPARED_QUERY_APPLY: RpcMethod<PreparedQueryRequest, string> = {
  name: 'PreparedQuery.Apply',
  request: PreparedQueryRequest,
  reply: str,
  effect: {
    does: 'change',
    object: ({ Query }, id) => phrase('query', Query?.Name || idBeginning(id || (Query?.ID ?? ''))),
    op: ({ Op }) => Op,
  },
  needs: { permits: mayApplyQuery },
};

export const PREPARED_QUERY_GET: RpcMethod<PreparedQuerySpecificRequest, IndexedPreparedQueries> = {
  name: 'PreparedQuery.Get',
  request: PreparedQuerySpecificRequest,
  reply: IndexedPreparedQueries,
  effect: {
    does: 'read secrets',
    object: ({ QueryID }) => phrase('query', idBeginning(QueryID)),
    hasSecrets: (_, { Queries }) => (Queries ?? []).some(hasToken),
  },
  needs: {
    shown: (reply, may) => {
      const Queries = (reply.Queries ?? []).map((one) => shownQuery(may, one, 'shown'));
      if (Queries.includes(null)) throw denied();
      return { ...reply, Queries: Queries.filter((one) => one !== null) };
    },
  },
};

export const PREPARED_QUERY_LIST: RpcMethod<DCSpecificRequest, IndexedPreparedQueries> = {
  name: 'PreparedQuery.List',
  request: DCSpecificRequest,
  reply: IndexedPreparedQueries,
  effect: {
    does: 'read secrets',
    object: () => 'all queries',
    hasSecrets: (_, { Queries }) => (Queries ?? []).some(hasToken),
  },
  needs: {
    shown: (reply, may) => {
      const Queries = (reply.Queries ?? []).flatMap((one) => shownQuery(may, one, 'hidden') ?? []);
      return { ...reply, Queries: Queries.length === 0 ? null : Queries };
    },
  },
};

export const PREPARED_QUERY_EXPLAIN: RpcMethod<
  PreparedQueryExecuteRequest,
  PreparedQueryExplainResponse
> = {
  name: 'PreparedQuery.Explain',
  request: PreparedQueryExecuteRequest,
  reply: PreparedQueryExplainResponse,
  effect: {
    does: 'read secrets',
    object: (_, reply) => phrase('query', reply?.Query.Name),
    hasSecrets: (_, { Query }) => hasToken(Query),
  },
  needs: {
    shown: (reply, may) => {
      const Query = shownQuery(may, reply.Query, 'hidden');
      if (Query === null) throw denied();
      return { ...reply, Query };
    },
  },
};

export const PREPARED_QUERY_EXECUTE: RpcMethod<
  PreparedQueryExecuteRequest,
  PreparedQueryExecuteResponse
> = {
  name: 'PreparedQuery.Execute',
  request: PreparedQueryExecuteRequest,
  reply: PreparedQueryExecuteResponse,
  effect: ONLY_READS,
  needs: JUDGED_WHILE_RUN,
};

/** Executes a query for another datacenter, without further failover. */
export const PREPARED_QUERY_EXECUTE_REMOTE: RpcMethod<
  PreparedQueryExecuteRemoteRequest,
  PreparedQueryExecuteResponse
> = {
  name: 'PreparedQuery.ExecuteRemote',
  request: PreparedQueryExecuteRemoteRequest,
  reply: PreparedQueryExecuteResponse,
  effect: ONLY_READS,
  needs: JUDGED_WHILE_RUN,
};
