/**
 * The registration of a mesh gateway with its agent, as in Consul's `connect envoy -register`, and
 * the addresses on which the gateway listens as a result.
 */

import ipaddr from 'ipaddr.js';
import { shortened } from '../../base/text/detached.ts';
import { joinHostPort } from '../../base/text/host-port.ts';
import { printable } from '../../base/text/printable.ts';
import { expandTemplate, type HostInterface } from '../../world/address-template.ts';
import { DIALS_OUT_META, NO_TUNNEL_META, SITE_TUNNELS_META, TUNNELS_META } from '../paths/marks.ts';
import type { AgentService } from './answers.ts';
import type { Address } from './instances.ts';

/** A value of metadata may have 512 bytes, and a character takes up to three. */
const FAILURE_LENGTH_MAX = 160;
const GATEWAY_PORT = 8443;

const CHECK_INTERVAL = '10s';
const ANY_ADDRESS = '0.0.0.0';

/** An error whose message is complete: it is printed unchanged. */
export class GatewayArgumentError extends Error {
  override readonly name = 'GatewayArgumentError';
}

export interface RegistrationRequest {
  readonly service: string;
  readonly id: string;
  /** The gateway's LAN address as the user gave it; '' if absent. */
  readonly address: string;
  readonly wanAddress: string;
  /** Further addresses to listen on, each in the form `name=ip:port`. */
  readonly bindAddresses: readonly string[];
  readonly exposesServers: boolean;
  /**
   * How long the gateway may be critical before the agent removes it, as a Go duration such as
   * `6h`.
   */
  readonly deregisterAfter: string;
}

/** The body of `PUT /v1/agent/service/register`. */
export interface Registration {
  readonly Kind: 'mesh-gateway';
  readonly ID: string;
  readonly Name: string;
  readonly Address: string;
  readonly Port: number;
  readonly Meta?: Readonly<Record<string, string>>;
  readonly TaggedAddresses?: Readonly<Record<string, JsonAddress>>;
  readonly Proxy?: { readonly Config: ProxyConfig };
  readonly Check: {
    readonly Name: string;
    readonly TCP: string;
    readonly Interval: string;
    readonly Status: 'passing' | 'critical';
    readonly DeregisterCriticalServiceAfter: string;
  };
}

interface JsonAddress {
  readonly Address: string;
  readonly Port: number;
}

export interface ProxyConfig {
  readonly envoy_gateway_no_default_bind?: boolean;
  readonly envoy_gateway_bind_tagged_addresses?: boolean;
  readonly envoy_gateway_bind_addresses?: Readonly<
    Record<string, { readonly address: string; readonly port: number }>
  >;
}

/**
 * Builds the registration from the command's flags. Throws a `GatewayArgumentError` if they are
 * invalid.
 */
export function makeRegistration(
  request: RegistrationRequest,
  interfaces: readonly HostInterface[],
): Registration {
  const lan = parseAddress(request.address, interfaces);
  const wan = request.wanAddress === '' ? undefined : parseAddress(request.wanAddress, interfaces);
  const config = bindConfig(request, lan, wan, interfaces);
  const tagged = {
    ...(lan.host === '' ? {} : { lan: json(lan) }),
    ...(wan === undefined ? {} : { wan: json(wan) }),
  };
  return {
    Kind: 'mesh-gateway',
    ID: request.id,
    Name: request.service,
    Address: lan.host,
    Port: lan.port,
    ...(request.exposesServers ? { Meta: { 'consul-wan-federation': '1' } } : {}),
    ...(Object.keys(tagged).length === 0 ? {} : { TaggedAddresses: tagged }),
    ...(Object.keys(config).length === 0 ? {} : { Proxy: { Config: config } }),
    Check: {
      Name: 'mesh-gateway listening',
      TCP: joinHostPort(lan.host === '' ? '127.0.0.1' : lan.host, lan.port),
      Interval: CHECK_INTERVAL,
      // The gateway registers after it has begun to listen. Without this status, it would be
      // critical until the first check.
      Status: 'passing',
      DeregisterCriticalServiceAfter: request.deregisterAfter,
    },
  };
}

/** Service metadata key of a gateway that does not listen, because its token lacks rights. */
export const BLOCKED_META = 'mobius-token-lacks-rights';

/**
 * The registration of a gateway whose token lacks rights. Its check stays critical while nothing
 * listens, so no traffic is sent to it.
 */
export function blockedRegistration(registration: Registration): Registration {
  return {
    ...registration,
    Meta: { ...registration.Meta, [BLOCKED_META]: '1' },
    Check: { ...registration.Check, Status: 'critical' },
  };
}

/** Says that the gateway takes tunnels, if it does, and whether it only dials out. */
export function withTunnels(
  registration: Registration,
  tunnels: { readonly dialsOut: boolean } | undefined,
): Registration {
  if (tunnels === undefined) return registration;
  const marks = { [TUNNELS_META]: '1', ...(tunnels.dialsOut && { [DIALS_OUT_META]: '1' }) };
  return { ...registration, Meta: { ...registration.Meta, ...marks } };
}

/** Says that the gateway has tunnels for untrusted sites. That of a site also names its key. */
export function withSiteTunnels(registration: Registration, publicKey = '1'): Registration {
  return { ...registration, Meta: { ...registration.Meta, [SITE_TUNNELS_META]: publicKey } };
}

export function withTunnelFailure(registration: Registration, error: string): Registration {
  const text = shortened(printable(error), FAILURE_LENGTH_MAX);
  return { ...registration, Meta: { ...registration.Meta, [NO_TUNNEL_META]: text } };
}

/** A gateway that only dials out publishes the address of a relay as its own. */
export function reachedAt(registration: Registration, relay: Address): Registration {
  return {
    ...registration,
    TaggedAddresses: { ...registration.TaggedAddresses, wan: json(relay) },
  };
}

/** The addresses on which a registered gateway listens, without duplicates. */
export function listenAddresses(service: {
  readonly Address: string;
  readonly Port: number;
  readonly TaggedAddresses?: AgentService['TaggedAddresses'] | undefined;
  readonly Config: Readonly<Record<string, unknown>>;
}): readonly Address[] {
  const { Config } = service;
  const option = (name: string): unknown =>
    Config[`envoy_gateway_${name}`] ?? Config[`envoy_mesh_gateway_${name}`];
  const found: Address[] = [];
  if (option('no_default_bind') !== true) {
    found.push({ host: service.Address || ANY_ADDRESS, port: service.Port });
  }
  if (option('bind_tagged_addresses') === true) {
    const tags = Object.entries(service.TaggedAddresses ?? {}).sort(byName);
    found.push(...tags.map(([, tagged]) => ({ host: tagged.Address, port: tagged.Port })));
  }
  const named = option('bind_addresses');
  if (typeof named === 'object' && named !== null) {
    for (const [, value] of Object.entries(named).sort(byName)) {
      const { address, port } = value as { readonly address?: unknown; readonly port?: unknown };
      if (typeof address === 'string' && typeof port === 'number') {
        found.push({ host: address, port });
      }
    }
  }
  return [...new Map(found.map((at) => [joinHostPort(at.host, at.port), at])).values()];
}

/**
 * Parses `ip`, `ip:port`, `[ip6]:port` or `host:port`; '' gives an empty host. Templates are
 * expanded.
 */
export function parseAddress(given: string, interfaces: readonly HostInterface[]): Address {
  if (given === '') return { host: '', port: GATEWAY_PORT };
  const refuse = (reason: string): GatewayArgumentError =>
    new GatewayArgumentError(`Error parsing address ${JSON.stringify(given)}: ${reason}`);
  const expansion = expandTemplate(given, interfaces);
  if (!expansion.ok) throw refuse(expansion.reason);
  const { text } = expansion;
  if (isIp(text)) return { host: text, port: GATEWAY_PORT };
  if (!text.includes(':')) throw refuse('not an IP address');
  if (text.startsWith('[') && !text.includes(']')) {
    throw refuse(`address ${text}: missing ']' in address`);
  }
  const found = /^(?:\[([^\]]*)\]|([^:]*)):([^:]*)$/.exec(text);
  if (found === null) throw refuse(`address ${text}: too many colons in address`);
  const host = found[1] ?? found[2] ?? '';
  const port = found[3] as string;
  if (!/^\d+$/.test(port) || Number(port) > 65_535) {
    const quoted = JSON.stringify(port);
    const reason = /^\d+$/.test(port) ? 'out of range' : `parsing ${quoted}: invalid syntax`;
    throw new GatewayArgumentError(`Error parsing port ${quoted}: strconv.Atoi: ${reason}`);
  }
  return { host, port: Number(port) };
}

function bindConfig(
  request: RegistrationRequest,
  lan: Address,
  wan: Address | undefined,
  interfaces: readonly HostInterface[],
): ProxyConfig {
  if (request.bindAddresses.length > 0) {
    return {
      envoy_gateway_no_default_bind: true,
      envoy_gateway_bind_addresses: Object.fromEntries(
        request.bindAddresses.map((text) => namedAddress(text, interfaces)),
      ),
    };
  }
  if (lan.host !== '' && !isBindable(lan.host, interfaces)) {
    throw new GatewayArgumentError(
      `The LAN address ${JSON.stringify(lan.host)} will not be bindable. Either set a bindable ` +
        'address or override the bind addresses with -bind-address',
    );
  }
  if (lan.host === '' || wan === undefined || !isBindable(wan.host, interfaces)) return {};
  return { envoy_gateway_no_default_bind: true, envoy_gateway_bind_tagged_addresses: true };
}

function namedAddress(
  text: string,
  interfaces: readonly HostInterface[],
): [string, { readonly address: string; readonly port: number }] {
  const equals = text.indexOf('=');
  if (equals < 0) throw new GatewayArgumentError(`Missing "=" in argument: ${text}`);
  const { host, port } = parseAddress(text.slice(equals + 1), interfaces);
  return [text.slice(0, equals), { address: host, port }];
}

/** Whether this host has the address. All loopback addresses count, though only one is listed. */
function isBindable(host: string, interfaces: readonly HostInterface[]): boolean {
  return host.startsWith('127.') || interfaces.some((item) => item.address === host);
}

function isIp(text: string): boolean {
  return ipaddr.IPv4.isValidFourPartDecimal(text) || ipaddr.IPv6.isValid(text);
}

function json({ host, port }: Address): JsonAddress {
  return { Address: host, Port: port };
}

function byName(a: readonly [string, unknown], b: readonly [string, unknown]): number {
  return a[0] < b[0] ? -1 : 1;
}
