/**
 * Settings in `service-defaults` for the upstreams of a service (Consul 1.10 and later): defaults
 * for all of them, and overrides by name.
 */

import { joinedErrors } from '../../base/errors/joined.ts';
import { duration, i64, pointer, type TypeOf, u32 } from '../../wire/msgpack/schema.ts';
import { MeshGatewayConfig } from '../catalog/service-parts.ts';
import { fileText, listOf, orNull, SOME, shortText, storedRecord } from '../limits/limits.ts';
import type { OpaqueMap } from '../opaque.ts';
import { field, optional } from '../record.ts';

export const UpstreamLimits = storedRecord('UpstreamLimits', {
  MaxConnections: optional(pointer(i64)),
  MaxPendingRequests: optional(pointer(i64)),
  MaxConcurrentRequests: optional(pointer(i64)),
});
export type UpstreamLimits = TypeOf<typeof UpstreamLimits>;

/** When a failing instance is ejected for a while. */
export const PassiveHealthCheck = storedRecord('PassiveHealthCheck', {
  Interval: optional(duration),
  MaxFailures: optional(u32),
  EnforcingConsecutive5xx: optional(pointer(u32)),
  EnforcingConsecutiveGatewayFailure: field(pointer(u32), { since: '2.0' }),
  /** Takes precedence over `MaxFailures`. */
  Consecutive5xx: field(pointer(u32), { since: '2.0' }),
  /** Counts the statuses 502, 503 and 504. */
  ConsecutiveGatewayFailure: field(pointer(u32), { since: '2.0' }),
  MaxEjectionPercent: optional(pointer(u32)),
  BaseEjectionTime: optional(pointer(duration)),
});
export type PassiveHealthCheck = TypeOf<typeof PassiveHealthCheck>;

export const UpstreamSettings = storedRecord('UpstreamConfig', {
  Name: optional(shortText),
  EnvoyListenerJSON: optional(fileText),
  EnvoyClusterJSON: optional(fileText),
  Protocol: optional(shortText),
  ConnectTimeoutMs: optional(i64),
  Limits: optional(orNull(UpstreamLimits)),
  PassiveHealthCheck: optional(orNull(PassiveHealthCheck)),
  MeshGateway: MeshGatewayConfig,
  BalanceOutboundConnections: optional(shortText),
});
export type UpstreamSettings = TypeOf<typeof UpstreamSettings>;

export const UpstreamConfiguration = storedRecord('UpstreamConfiguration', {
  /** Each must have a name. */
  Overrides: optional(listOf(UpstreamSettings, SOME)),
  /** Must not have a name. */
  Defaults: optional(orNull(UpstreamSettings)),
});
export type UpstreamConfiguration = TypeOf<typeof UpstreamConfiguration>;

/** The settings in the form of an upstream's `Config` in a proxy; empty ones are left out. */
export function asUpstreamConfig(settings: UpstreamSettings): OpaqueMap {
  const { Limits, PassiveHealthCheck: check, MeshGateway } = settings;
  return saying({
    envoy_listener_json: settings.EnvoyListenerJSON,
    envoy_cluster_json: settings.EnvoyClusterJSON,
    protocol: settings.Protocol,
    connect_timeout_ms: settings.ConnectTimeoutMs,
    mesh_gateway: MeshGateway.Mode === '' ? null : MeshGateway,
    limits: Limits === null ? null : given(Limits),
    passive_health_check:
      check === null
        ? null
        : {
            ...saying({ Interval: check.Interval, MaxFailures: check.MaxFailures }),
            ...given(check),
          },
    balance_outbound_connections: settings.BalanceOutboundConnections,
  });
}

function saying(settings: OpaqueMap): OpaqueMap {
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => Boolean(value)));
}

/** Leaves out settings that are not set; 0 is a valid limit. */
function given(settings: UpstreamLimits | PassiveHealthCheck): OpaqueMap {
  const { Interval, MaxFailures, ...optional } = { Interval: 0, MaxFailures: 0, ...settings };
  return Object.fromEntries(Object.entries(optional).filter(([, value]) => value !== null));
}

export function normalizedUpstreams(
  configuration: UpstreamConfiguration | null,
): UpstreamConfiguration | null {
  if (configuration === null) return null;
  const { Overrides, Defaults } = configuration;
  return {
    Overrides: Overrides?.map(normalized) ?? null,
    Defaults: Defaults === null ? null : normalized(Defaults),
  };
}

function normalized(settings: UpstreamSettings): UpstreamSettings {
  const { Protocol, ConnectTimeoutMs } = settings;
  return {
    ...settings,
    Protocol: Protocol.toLowerCase(),
    ConnectTimeoutMs: Math.max(ConnectTimeoutMs, 0),
  };
}

/** Returns the errors, in the words of Consul 1.16. */
export function upstreamViolations(configuration: UpstreamConfiguration | null): readonly string[] {
  const { Overrides = null, Defaults = null } = configuration ?? {};
  const overrides = (Overrides ?? []).flatMap((settings) => {
    const violation = nameViolation(settings.Name) ?? settingsViolation(settings);
    return violation === null
      ? []
      : [`error in upstream override for ${settings.Name}:: ${violation}`];
  });
  if (Defaults === null) return overrides;
  const unnamed = Defaults.Name === '' ? null : 'Name must be empty';
  const violation = unnamed ?? settingsViolation(Defaults);
  return violation === null
    ? overrides
    : [...overrides, `error in upstream defaults: ${violation}`];
}

function nameViolation(name: string): string | null {
  if (name === '') return 'Name is required';
  return name === '*' ? 'Wildcard name is not supported' : null;
}

function settingsViolation(settings: UpstreamSettings): string | null {
  const { Limits, PassiveHealthCheck: check, BalanceOutboundConnections: balance } = settings;
  const violations = [
    check === null ? null : healthViolation(check),
    Limits === null ? null : limitsViolation(Limits),
    balanceViolation('balance_outbound_connections', balance),
  ].filter((one) => one !== null);
  return violations.length === 0 ? null : joinedErrors(violations);
}

/** Validates how connections are balanced over Envoy's threads. */
export function balanceViolation(name: string, value: string): string | null {
  return value === '' || value === 'exact_balance' ? null : `invalid value for ${name}: ${value}`;
}

export function healthViolation(check: PassiveHealthCheck): string | null {
  const wrong = (setting: string): string => `passive health check ${setting}`;
  const percentage = 'must be a percentage between 0 and 100';
  if (check.Interval < 0) return wrong('interval cannot be negative');
  if ((check.EnforcingConsecutive5xx ?? 0) > 100) {
    return wrong(`enforcing_consecutive_5xx ${percentage}`);
  }
  if ((check.EnforcingConsecutiveGatewayFailure ?? 0) > 100) {
    return wrong(`enforcing_consecutive_gateway_failure ${percentage}`);
  }
  if ((check.MaxEjectionPercent ?? 0) > 100) return wrong(`max_ejection_percent ${percentage}`);
  return (check.BaseEjectionTime ?? 0) < 0 ? wrong('base_ejection_time cannot be negative') : null;
}

export function limitsViolation(limits: UpstreamLimits): string | null {
  const negative = (value: number | null): boolean => value !== null && value < 0;
  if (negative(limits.MaxConnections)) return 'max connections cannot be negative';
  if (negative(limits.MaxPendingRequests)) return 'max pending requests cannot be negative';
  return negative(limits.MaxConcurrentRequests)
    ? 'max concurrent requests cannot be negative'
    : null;
}
