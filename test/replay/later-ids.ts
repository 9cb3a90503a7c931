/** Consul 1.9, which the recordings are of, answers an unknown ID with 500, and 1.16.4 with 404. */

import type { RecordedExchange } from './recording.ts';

const CHECK = 'Ensure that the check ID is passed, not the check name.';
const SERVICE = 'Ensure that the service ID is passed, not the service name.';

/** By the name of the exchange. */
const LATER_TEXTS: Readonly<Record<string, string>> = {
  'ttl update unknown check': `Unknown check ID "nope". ${CHECK}`,
  'check register unknown service': 'ServiceID "nope" does not exist',
  'pass an unknown check': `Unknown check ID "zz". ${CHECK}`,
  'deregister an unknown local check': `Unknown check ID "zz". ${CHECK}`,
  'deregister an unknown local service': `Unknown service ID "zz". ${SERVICE}`,
};

/** The exchange with the response of 1.16.4. */
export function withLaterIds(exchange: RecordedExchange): RecordedExchange {
  const body = LATER_TEXTS[exchange.name];
  if (body === undefined) return exchange;
  return { ...exchange, response: { ...exchange.response, status: 404, body } };
}
