/** `/v1/agent/metrics`, `/v1/agent/monitor`, `/v1/agent/host`: looking into a running agent. */

import type { HostReport } from '../../../agent/host-report.ts';
import { Indenter } from '../../../base/json/indent.ts';
import { any, anyObject, int, list, nullable, object, str } from '../../../model/json/output.ts';
import { ONLY_READS } from '../../../rpc/effect.ts';
import { type LineForm, lineText } from '../../../world/log/line.ts';
import type { LogLine } from '../../../world/log/log.ts';
import { INTERVAL_MS } from '../../../world/metrics/metrics.ts';
import { PROMETHEUS_TYPE, prometheusText } from '../../../world/metrics/prometheus.ts';
import type { TimerId } from '../../../world/world.ts';
import type { HttpContext } from '../context.ts';
import { metricsText } from '../json/metrics.ts';
import {
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
  prefixedBadRequest,
} from '../message.ts';
import { routesOf } from '../operation.ts';
import { flag, text } from '../parameters.ts';
import { everywhere, onNode } from '../rights.ts';

const hostJson = object<HostReport>({
  Memory: any,
  CPU: list(any),
  Host: any,
  Disk: nullable(any),
  CollectionTime: int,
  Errors: list(str, 'null'),
} as never);

export const AGENT_INSIGHT_ROUTES = routesOf(
  {
    'GET /v1/agent/metrics': {
      says: 'Shows the metrics of the last interval.',
      effect: ONLY_READS,
      parameters: { format: text('`prometheus`: the totals, in its format.') },
      reply: [anyObject, 'text/plain'],
      handler: metrics,
    },
    'GET /v1/agent/metrics/stream': {
      says: 'Sends the metrics of each interval when it ends.',
      effect: ONLY_READS,
      reply: 'text/plain',
      handler: metricsStream,
    },
    'GET /v1/agent/monitor': {
      says: 'Sends the log while it is written.',
      effect: ONLY_READS,
      parameters: {
        loglevel: text('The lowest level; `info` unless given.'),
        logjson: flag('Lines as JSON.'),
      },
      reply: 'text/plain',
      handler: monitor,
    },
    'GET /v1/agent/host': {
      says: 'Shows memory, processors and disk of the host.',
      effect: ONLY_READS,
      rights: everywhere('operator:read'),
      reply: hostJson,
      handler: host,
    },
  },
  { rights: onNode('agent:read') },
);

/** Without a type a browser would guess one, and log lines contain texts of users. */
const STREAM_HEADERS = { 'Content-Type': 'text/plain; charset=utf-8' } as const;

async function metrics(
  http: HttpRequest,
  { metrics: figures, prometheus }: HttpContext,
): Promise<HttpAnswer> {
  if (!wantsPrometheus(http)) return jsonAnswer(metricsText(figures.answered(figures.interval())));
  if (!prometheus) {
    throw new HttpError(415, 'Prometheus is not enabled since its retention time is not positive');
  }
  return {
    status: 200,
    headers: { 'Content-Type': PROMETHEUS_TYPE },
    body: prometheusText(figures.answered(figures.totals())),
  };
}

async function metricsStream(_: HttpRequest, { clock, metrics }: HttpContext): Promise<HttpAnswer> {
  return {
    status: 200,
    headers: STREAM_HEADERS,
    body: null,
    stream: (send) => {
      let timer: TimerId;
      const waitForNext = (): void => {
        timer = clock.setTimeout(
          () => {
            send(`${new Indenter().indent(metricsText(metrics.interval()))}\n`);
            waitForNext();
          },
          INTERVAL_MS - (clock.now() % INTERVAL_MS),
        );
      };
      waitForNext();
      return () => clock.clearTimeout(timer);
    },
  };
}

function wantsPrometheus({ query, headers }: HttpRequest): boolean {
  if (query.get('format') === 'prometheus') return true;
  return (headers.accept ?? '').split(',').some((accepted) => {
    const [type = '', parameter = ''] = accepted.split(';').map((part) => part.trim());
    const kind = type.toLowerCase();
    // Consul's clients send this version, although the version of the format is 0.0.4.
    return (
      kind === 'application/openmetrics-text' ||
      (kind === 'text/plain' && parameter === 'version=0.4.0')
    );
  });
}

/** Consul's level names, each with the lowest of our levels that it shows. */
const LEVELS: Readonly<Record<string, number>> = {
  TRACE: 0,
  DEBUG: 0,
  INFO: 1,
  WARN: 2,
  ERR: 3,
  ERROR: 3,
};
const RANK: Readonly<Record<LogLine['level'], number>> = { debug: 0, info: 1, warn: 2, error: 3 };

async function monitor(http: HttpRequest, { agent, clock }: HttpContext): Promise<HttpAnswer> {
  const named = http.query.get('loglevel') || 'INFO';
  const least = LEVELS[named.toUpperCase()];
  if (least === undefined) throw prefixedBadRequest(`Unknown log level: ${named}`);
  const form: LineForm = http.query.has('logjson') ? 'json' : 'text';
  return {
    status: 200,
    headers: STREAM_HEADERS,
    body: null,
    stream: (send) =>
      agent.onLog((line) => {
        if (RANK[line.level] >= least) send(lineText(line, clock.now(), form));
      }),
  };
}

async function host(_http: HttpRequest, { agent }: HttpContext): Promise<HttpAnswer> {
  return jsonAnswer(hostJson.text(await agent.host()));
}
