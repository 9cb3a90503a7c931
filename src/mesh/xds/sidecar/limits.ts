/** The limits of an upstream, and when one of its instances is ejected for a while. */

import {
  type CircuitThresholds,
  type Duration,
  milliseconds,
  type OptionalNumber,
  type OutlierDetection,
} from '../envoy.ts';
import type { Settings } from '../settings.ts';

/** Free-form settings are not validated; higher values count as these, which Envoy still takes. */
const PERCENT_MAX = 100;
const COUNT_MAX = 2 ** 32 - 1;

export function circuitBreakers(limits: Settings): {
  readonly thresholds?: readonly CircuitThresholds[];
} {
  const thresholds: CircuitThresholds = {
    ...figure(limits, 'max_connections', 'maxConnections'),
    ...figure(limits, 'max_pending_requests', 'maxPendingRequests'),
    ...figure(limits, 'max_concurrent_requests', 'maxRequests'),
  };
  return Object.keys(thresholds).length === 0 ? {} : { thresholds: [thresholds] };
}

/** Without settings Envoy's defaults apply. */
export function outlierDetection(check: Settings): OutlierDetection {
  const failures = check.number('consecutive_5xx') || check.number('max_failures');
  return {
    ...duration(check, 'interval', 'interval'),
    ...(failures > 0 && { consecutive_5xx: { value: failures } }),
    ...figure(check, 'enforcing_consecutive_5xx', 'enforcingConsecutive_5xx', PERCENT_MAX),
    ...figure(check, 'consecutive_gateway_failure', 'consecutiveGatewayFailure'),
    ...figure(
      check,
      'enforcing_consecutive_gateway_failure',
      'enforcingConsecutiveGatewayFailure',
      PERCENT_MAX,
    ),
    ...figure(check, 'max_ejection_percent', 'maxEjectionPercent', PERCENT_MAX),
    ...duration(check, 'base_ejection_time', 'baseEjectionTime'),
  };
}

function figure<Name extends string>(
  settings: Settings,
  key: string,
  name: Name,
  max = COUNT_MAX,
): Partial<Record<Name, OptionalNumber>> {
  const given = settings.optionalNumber(key);
  if (given === undefined) return {};
  return { [name]: { value: Math.min(given, max) } } as Record<Name, OptionalNumber>;
}

function duration<Name extends string>(
  settings: Settings,
  key: string,
  name: Name,
): Partial<Record<Name, Duration>> {
  const ms = settings.durationMs(key);
  return ms > 0 ? ({ [name]: milliseconds(ms) } as Record<Name, Duration>) : {};
}
