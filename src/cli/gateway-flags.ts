/**
 * The flags with which a gateway registers itself with its agent. Consul's `connect envoy` and the
 * built-in gateway share them.
 */

import { parseGoDuration } from '../base/go/duration.ts';
import { NS_PER_MS } from '../base/time.ts';
import type { FlagSpec, Flags } from '../config/flag-syntax.ts';
import type { Address } from '../federation/gateway/instances.ts';
import {
  GatewayArgumentError,
  makeRegistration,
  parseAddress,
  type Registration,
} from '../federation/gateway/registration.ts';
import type { World } from '../world/world.ts';
import { CommandError } from './command.ts';

export const DEFAULT_GATEWAY_SERVICE = 'mesh-gateway';

export const GATEWAY_FLAGS: readonly FlagSpec[] = [
  {
    name: 'gateway',
    kind: 'string',
    help: 'Kind of the gateway: `mesh`; with Envoy also `api`, `ingress` or `terminating`.',
  },
  { name: 'mesh-gateway', kind: 'bool', help: 'Old form of -gateway=mesh.' },
  {
    name: 'register',
    kind: 'bool',
    help: 'Register the gateway with the agent, and keep it registered.',
  },
  {
    name: 'expose-servers',
    kind: 'bool',
    help: 'Let servers of other datacenters reach those of this one (WAN federation).',
  },
  {
    name: 'service',
    kind: 'string',
    help: 'Name of the gateway as a service; by default its kind, such as `mesh-gateway`.',
  },
  {
    name: 'proxy-id',
    kind: 'string',
    help: 'Service ID of the proxy or gateway; by default its service name.',
  },
  { name: 'address', kind: 'string', help: 'LAN address: ip:port. Templates are expanded.' },
  { name: 'wan-address', kind: 'string', help: 'Address for other datacenters: ip:port.' },
  {
    name: 'bind-address',
    kind: 'list',
    help: 'Address to listen on in place of -address, as name=ip:port. May be repeated.',
  },
  {
    name: 'deregister-after-critical',
    kind: 'duration',
    help: 'Time after which the agent deregisters a dead gateway.',
    fallback: '6h',
  },
];

export interface GatewayOptions {
  /** `mesh`, `terminating`, `ingress`, `api`; '' for a proxy that is no gateway. */
  readonly kind: string;
  readonly registers: boolean;
}

/** Throws for invalid combinations, with Consul's texts and in Consul's order. */
export function checkGatewayFlags(flags: Flags): GatewayOptions {
  const old = flags.bool('mesh-gateway');
  if (old && flags.has('gateway')) {
    throw refusal(
      'The mesh-gateway flag is deprecated and cannot be used alongside the gateway flag',
    );
  }
  const kind = old ? 'mesh' : (flags.string('gateway') ?? '');
  const registers = flags.bool('register');
  if (flags.bool('expose-servers')) {
    if (kind !== 'mesh') throw refusal("'-expose-servers' can only be used for mesh gateways");
    if (!registers) throw refusal("'-expose-servers' requires '-register'");
  }
  if (kind !== '' && !['api', 'terminating', 'mesh', 'ingress'].includes(kind)) {
    throw refusal('Gateway must be one of: api, terminating, mesh, or ingress');
  }
  if (kind === '' && registers) {
    throw refusal(
      'Auto-Registration can only be used for gateways: add -gateway=mesh, or another kind',
    );
  }
  return { kind, registers };
}

/** The registration that the flags describe. */
export function registrationOf(
  flags: Flags,
  world: Pick<World, 'network'>,
  usualName = DEFAULT_GATEWAY_SERVICE,
): Registration {
  const service = flags.string('service') || usualName;
  const deregisterAfter = flags.string('deregister-after-critical') ?? '6h';
  durationMs(flags, 'deregister-after-critical', '6h');
  const request = {
    service,
    id: flags.string('proxy-id') || service,
    address: flags.string('address') ?? '',
    wanAddress: flags.string('wan-address') ?? '',
    bindAddresses: flags.list('bind-address'),
    exposesServers: flags.bool('expose-servers'),
    deregisterAfter,
  };
  return orRefusal(() => makeRegistration(request, world.network.interfaces()));
}

/** The value of `-address`; without the flag, its host is ''. */
export function lanAddressOf(flags: Flags, world: Pick<World, 'network'>): Address {
  return orRefusal(() => parseAddress(flags.string('address') ?? '', world.network.interfaces()));
}

function orRefusal<Result>(make: () => Result): Result {
  try {
    return make();
  } catch (error) {
    if (error instanceof GatewayArgumentError) throw refusal(error.message, error);
    throw error;
  }
}

export function durationMs(flags: Flags, name: string, fallback: string): number {
  const text = flags.string(name) ?? fallback;
  const ns = parseGoDuration(text);
  if (ns === null || ns < 0) {
    throw refusal(`invalid value ${JSON.stringify(text)} for flag -${name}: parse error`);
  }
  return ns / NS_PER_MS;
}

export function refusal(text: string, cause?: unknown): CommandError {
  return new CommandError(`==> ${text}`, { cause });
}
