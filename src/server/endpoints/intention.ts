/**
 * `Intention.*` on a server. Secondaries of Consul 1.9 read the legacy table until it is empty, and
 * only then use the intentions from config entries.
 */

import { bytesText } from '../../base/text/bytes.ts';
import { refuseMisplacedCall } from '../../federation/sites/misread-callers.ts';
import { INTENTION_FIELDS } from '../../model/filter/fields.ts';
import { intentionsDefault } from '../../model/intention/default.ts';
import { admitsCaller } from '../../model/intention/enforced.ts';
import type { Intention, IntentionQueryRequest } from '../../model/intention/intention.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/intention.ts';
import { seesIntention } from '../../rpc/visible.ts';
import {
  exactIntention,
  intentionById,
  intentions,
  legacyIntentions,
  matchingIntentions,
  type StoreReader,
} from '../../state/store/index.ts';
import { objectBytes } from '../../state/store/size.ts';
import { serveWrite } from '../history/authors.ts';
import { requireConnect } from './connect-ca.ts';
import type { Needs } from './deps.ts';
import type { IntentionWriteDeps } from './intention-write.ts';
import { applyIntention } from './intention-write.ts';
import { collected } from './list.ts';
import { answerRead, readable, withSteps } from './read.ts';
import { prepareFilter } from './read-filter.ts';
import { answerRightsRead } from './rights-read.ts';

/** Callers compare the whole text. */
const NOT_FOUND = 'Intention not found';

/** The most names of one match. Each of them repeats the intentions that have a wildcard. */
const MATCH_NAMES_MAX = 4_096;
/** The most that the names after the first add to the answer of a match. */
const MATCH_BYTES_MAX = 64 * 1024 * 1024;

function tooMuchToMatch(limit: string): RpcError {
  return new RpcError(
    `more than ${limit} are too much for one match of intentions: ask for fewer names at a time, or list all intentions`,
  );
}

type IntentionDeps = IntentionWriteDeps & Needs<'connect' | 'acls' | 'intentionPolicy'>;

export function intentionEndpoints(deps: IntentionDeps): readonly ServedMethod[] {
  return [
    serveWrite(deps, method.INTENTION_APPLY, async (deps, request) => {
      requireConnect(deps);
      return applyIntention(deps, request);
    }),

    serve(method.INTENTION_GET, async (request, origin) => {
      requireConnect(deps);
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = wanted(reader, request);
        if (result === null) throw new RpcError(NOT_FOUND);
        return { index, result: { Intentions: [result], DataOrigin: '' } };
      });
    }),

    serve(method.INTENTION_LIST, async (request, origin) => {
      requireConnect(deps);
      const rows = { fields: INTENTION_FIELDS, sees: seesIntention };
      const { passes } = await prepareFilter<Intention>(deps, request, origin, rows);
      return answerRead(deps, request, origin, (reader) => {
        const legacy = legacyIntentions(reader);
        const DataOrigin = request.Legacy || legacy.result.length > 0 ? 'legacy' : 'config';
        const { index, result } = request.Legacy ? legacy : intentions(reader);
        const kept = collected(result, passes);
        return { index, result: withSteps(kept, (Intentions) => ({ Intentions, DataOrigin })) };
      });
    }),

    serve(method.INTENTION_MATCH, async (request, origin) => {
      requireConnect(deps);
      const side = request.Match?.Type ?? '';
      if (side !== 'source' && side !== 'destination') {
        throw new RpcError(`invalid intention match type: ${side}`);
      }
      const entries = request.Match?.Entries ?? [];
      if (entries.length > MATCH_NAMES_MAX) throw tooMuchToMatch(`${MATCH_NAMES_MAX} names`);
      return answerRightsRead(deps, request, origin, (reader) => {
        let addedBytes = 0;
        const matches = entries.map(({ Name }, at) => {
          const match = matchingIntentions(reader, side, Name);
          if (at > 0) addedBytes += objectBytes(match.result);
          if (addedBytes > MATCH_BYTES_MAX)
            throw tooMuchToMatch(`${bytesText(MATCH_BYTES_MAX)} of intentions`);
          return match;
        });
        const index = Math.max(1, ...matches.map((match) => match.index));
        return { index, result: { Matches: matches.map(({ result }) => result) } };
      });
    }),

    serve(method.INTENTION_CHECK, async (request) => {
      requireConnect(deps);
      const { Check } = request;
      if (Check === null) throw new RpcError('Check must be specified on args');
      if (Check.SourceType !== 'consul') {
        throw new RpcError(`unsupported SourceType: ${JSON.stringify(Check.SourceType)}`);
      }
      const pair = { source: Check.SourceName, destination: Check.DestinationName };
      await readable(deps, request);
      refuseMisplacedCall(deps.store.view(), pair.source, pair.destination);
      const { result } = matchingIntentions(deps.store.view(), 'destination', pair.destination);
      const terms = { byDefault: intentionsDefault(deps), nowMs: deps.clock.now() };
      return { Allowed: admitsCaller(result, { Name: pair.source, Peer: '' }, terms) };
    }),
  ];
}

function wanted(reader: StoreReader, { IntentionID, Exact }: IntentionQueryRequest) {
  if (IntentionID !== '') return intentionById(reader, IntentionID);
  if (Exact === null) throw new RpcError('IntentionID or Exact must be specified');
  const pair = { source: Exact.SourceName, destination: Exact.DestinationName };
  return exactIntention(reader, pair);
}
