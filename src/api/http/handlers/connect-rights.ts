/** `/v1/internal/connect/…`: the rights from which a built-in sidecar decides on its calls. */

import { textOf } from '../../../base/errors/text.ts';
import { QueryMeta } from '../../../model/blocks.ts';
import { CallerRules } from '../../../model/intention/caller-rules.ts';
import { intentionsDefault } from '../../../model/intention/default.ts';
import { allowsConnections, enforced } from '../../../model/intention/enforced.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import { Bars } from '../../../model/withdrawals/bars.ts';
import { isUnknownMethod } from '../../../rpc/errors.ts';
import { INTENTION_MATCH } from '../../../rpc/methods/intention.ts';
import { WITHDRAWAL_BARS } from '../../../rpc/methods/withdrawals.ts';
import { jsonAnswer } from '../message.ts';
import { type Operation, routesOf } from '../operation.ts';
import { metaHeaders, wholeDatacenter } from '../options.ts';
import { read } from '../plain-operations.ts';

const barsJson = jsonOf(Bars);

export const CONNECT_RIGHTS_ROUTES = routesOf({
  'GET /v1/internal/connect/callers/{service}': read({
    says: 'Lists who may connect to a service, for the built-in sidecar.',
    rpc: INTENTION_MATCH,
    fields: ({ name: Name }) => ({
      ...{ IntentionID: '', Check: null, Exact: null },
      Match: { Type: 'destination', Entries: [{ Namespace: 'default', Name }] },
    }),
    reply: jsonOf(CallerRules),
    shows: ({ Matches, Index }, _http, context) => ({
      Rules: (Matches?.[0] ?? []).map(enforced).map((one) => ({
        SourceName: one.SourceName,
        SourcePeer: one.SourcePeer,
        Allows: allowsConnections(one, 'deny'),
      })),
      AllowsOthers: intentionsDefault(context) === 'allow',
      Index,
    }),
  }),
  'GET /v1/internal/connect/bars': withoutLedger(
    read({
      says: 'Lists the certificates and datacenters that sidecars refuse, whatever the intentions say.',
      rpc: WITHDRAWAL_BARS,
      fields: ({ http, context }) => wholeDatacenter(http, context),
      reply: barsJson,
      shows: (reply) => reply.Bars,
    }),
  ),
});

/** Servers of Consul keep no ledger, and so bar nothing. */
function withoutLedger(operation: Operation): Operation {
  return {
    ...operation,
    async handler(http, context, name) {
      try {
        return await operation.handler(http, context, name);
      } catch (error) {
        if (!isUnknownMethod(textOf(error))) throw error;
        const headers = metaHeaders(QueryMeta.of({ KnownLeader: true }));
        return jsonAnswer(barsJson.text(Bars.zero()), headers);
      }
    },
  };
}
