/** `Intention.*`: which services may connect to each other. */

import {
  IndexedIntentionMatches,
  IndexedIntentions,
  IntentionListRequest,
  IntentionQueryCheckResponse,
  IntentionQueryRequest,
  IntentionRequest,
} from '../../model/intention/intention.ts';
import { str } from '../../wire/msgpack/schema.ts';
import { ONLY_READS } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { denied, rowsOf } from '../needs.ts';
import { mayApplyIntention } from '../permits/intention.ts';
import { seesIntention } from '../visible.ts';

/** Returns the ID of an intention that has one, else `''`. */
export const INTENTION_APPLY: RpcMethod<IntentionRequest, string> = {
  name: 'Intention.Apply',
  request: IntentionRequest,
  reply: str,
  effect: {
    does: 'change',
    object: ({ Intention: one }) =>
      one?.DestinationName ? `${one.SourceName} -> ${one.DestinationName}` : (one?.ID ?? ''),
    op: ({ Op }) => Op,
  },
  needs: { permits: mayApplyIntention },
  routing: { to: 'primary', access: 'write' },
};

/** Selects an intention by `IntentionID` or `Exact`. */
export const INTENTION_GET: RpcMethod<IntentionQueryRequest, IndexedIntentions> = {
  name: 'Intention.Get',
  request: IntentionQueryRequest,
  reply: IndexedIntentions,
  effect: ONLY_READS,
  needs: {
    shown: (reply, may) => {
      const [intention] = reply.Intentions ?? [];
      if (intention !== undefined && !seesIntention(may, intention)) throw denied();
      return reply;
    },
  },
};

/** With `Legacy` set, returns only what is left in the legacy table. */
export const INTENTION_LIST: RpcMethod<IntentionListRequest, IndexedIntentions> = {
  name: 'Intention.List',
  request: IntentionListRequest,
  reply: IndexedIntentions,
  effect: ONLY_READS,
  needs: { shown: rowsOf('Intentions', seesIntention) },
};

/** Returns one list for each of the names in `Match`. */
export const INTENTION_MATCH: RpcMethod<IntentionQueryRequest, IndexedIntentionMatches> = {
  name: 'Intention.Match',
  request: IntentionQueryRequest,
  reply: IndexedIntentionMatches,
  effect: ONLY_READS,
  needs: {
    // Unlike in Consul, an empty name needs the right too: it matches all intentions with a wildcard.
    rights: ({ Match }) => (Match?.Entries ?? []).map(({ Name }) => ['intention:read', Name]),
  },
};

export const INTENTION_CHECK: RpcMethod<IntentionQueryRequest, IntentionQueryCheckResponse> = {
  name: 'Intention.Check',
  request: IntentionQueryRequest,
  reply: IntentionQueryCheckResponse,
  effect: ONLY_READS,
  needs: { rights: ({ Check }) => [['service:read', Check?.DestinationName ?? '']] },
};
