/** `/v1/federation/metrics` and `/v1/operator/load`: monitoring from one place. */

import { textOf } from '../../../base/errors/text.ts';
import { scrapeText } from '../../../federation/metrics/scrape.ts';
import { DCSpecificRequest } from '../../../model/blocks.ts';
import { Load } from '../../../model/cluster/load.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import { isUnknownMethod } from '../../../rpc/errors.ts';
import { OPERATOR_FEDERATION_METRICS, OPERATOR_LOAD } from '../../../rpc/methods/monitoring.ts';
import { PROMETHEUS_TYPE } from '../../../world/metrics/prometheus.ts';
import { inTurns } from '../../../world/turns.ts';
import { HttpError, jsonAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import { written } from '../options.ts';
import { DC } from '../parameters.ts';

const loadJson = jsonOf(Load);

export const MONITORING_ROUTES = routesOf({
  'GET /v1/federation/metrics': {
    says: 'Shows the metrics of all datacenters, in the format of Prometheus.',
    parameters: DC,
    rpc: OPERATOR_FEDERATION_METRICS,
    reply: 'text/plain',
    async handler(http, context) {
      const request = { ...written(http, context), SeriesMax: 0 };
      const scraped = await context.rpc
        .call(OPERATOR_FEDERATION_METRICS, request, http.signal)
        .catch(explained);
      const pieces = await inTurns(scrapeText(scraped), context.clock, http.signal);
      return { status: 200, headers: { 'Content-Type': PROMETHEUS_TYPE }, body: pieces.join('') };
    },
  },
  'GET /v1/operator/load': {
    says: 'Shows which tokens, nodes and operations load the servers of a datacenter.',
    parameters: DC,
    rpc: OPERATOR_LOAD,
    reply: loadJson,
    async handler(http, context) {
      const request = DCSpecificRequest.of(written(http, context));
      const load = await context.rpc.call(OPERATOR_LOAD, request, http.signal).catch(explained);
      return jsonAnswer(loadJson.text(load));
    },
  },
});

function explained(error: unknown): never {
  if (!isUnknownMethod(textOf(error))) throw error;
  throw new HttpError(501, 'The server runs Consul, which lacks this report.');
}
