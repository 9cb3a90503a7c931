/**
 * What a host may be in the mesh. A permit lets one host use the name of one service: it is a policy,
 * and the host gets a token with it. Not part of Consul.
 */

import { inSentence, mobius } from '../../base/shell/command.ts';
import { bool, list, str, struct, type TypeOf } from '../../wire/msgpack/schema.ts';
import { isPlainName } from '../catalog/own-sidecar.ts';
import { type Caller, callerText, parseCaller } from '../intention/caller.ts';
import { peerNameViolation } from '../peering/peering.ts';
import { namesPeople, peopleSourceViolation } from '../people/names.ts';
import { record } from '../record.ts';

/** `Service` is empty for the token with which the host answers DNS. */
export const HostUse = record('HostUse', { Datacenter: str, Node: str, Service: str });
export type HostUse = TypeOf<typeof HostUse>;

export const PermitRequest = struct({
  Datacenter: str,
  Use: HostUse,
  /** Services that get an intention to call it. */
  Allow: list(str),
  /** Only replaces the token of a permit that exists. */
  Renews: bool,
  Token: str,
});
export type PermitRequest = TypeOf<typeof PermitRequest>;

/**
 * A permit for `expose`, which owns the intentions of `Allow`: a block if `IsBlock`, else the command.
 * The block of a device comes from the fleet's file, and `DeviceOrigin` names the list that its host has read.
 */
export const ExposeRequest = struct({ ...PermitRequest.fields, IsBlock: bool, DeviceOrigin: str });
export type ExposeKind = Pick<TypeOf<typeof ExposeRequest>, 'IsBlock' | 'DeviceOrigin'>;

/** `Owners` are named as in `model/intention/owners.ts`. */
export const DisownRequest = struct({
  Datacenter: str,
  Use: HostUse,
  Owners: list(str),
  Token: str,
});

/** `Use` is the host that gives up its service, and `Instances` are the others in the catalog. */
export const KeepersRequest = struct({
  Datacenter: str,
  Use: HostUse,
  Instances: list(HostUse),
  Token: str,
});

export const HostTokenRequest = struct({ Use: HostUse, Token: str, AllowStale: bool });
export type HostTokenRequest = TypeOf<typeof HostTokenRequest>;

/** `IsNew` says that this call has made the permit. */
export const HostToken = struct(
  { Policy: str, AccessorID: str, SecretID: str, IsNew: bool },
  { omitEmpty: ['IsNew'] },
);
export type HostToken = TypeOf<typeof HostToken>;

/** Parts of refusals that callers look for. */
export const NO_PERMIT = 'has no permit for';
/** Begins the report of a removal that has closed the port or deleted the permit, and has failed after that. */
export const CALLERS_MAY_STAY = 'Callers may stay allowed, since ';
export const OTHER_INTENTION = 'is decided by an intention that exists';

export function otherIntentionText(caller: Caller, destination: string): string {
  const source = callerText(caller);
  const remove = inSentence(mobius('intention delete', {}, source, destination));
  return `The call ${source} => ${destination} ${OTHER_INTENTION}. To allow it, first run ${remove}.`;
}

/** Of the policy and of its token. The catalog ignores the letter case of a node, and so does this. */
export function hostUseDescription({ Datacenter, Node, Service }: HostUse): string {
  return `Datacenter ${Datacenter}: ${Service === '' ? 'dns' : `service ${Service}`} on ${Node.toLowerCase()}`;
}

export function hostUseOf(description: string): HostUse | undefined {
  const [, Datacenter, Service = '', Node] =
    /^Datacenter (\S+): (?:service (\S+)|dns) on (.+)$/.exec(description) ?? [];
  return Datacenter === undefined || Node === undefined ? undefined : { Datacenter, Node, Service };
}

/** The name goes into rules, server names and certificates. */
export function serviceNameViolation(name: string): string | undefined {
  if (isPlainName(name)) return undefined;
  return `${JSON.stringify(name)} is no name of a service: use up to 63 letters, digits, "-" and "_"`;
}

/** For a name that a host takes. The catalog ignores letter case, and rules do not. */
export function ownNameViolation(name: string): string | undefined {
  if (name !== name.toLowerCase()) return `write the name ${JSON.stringify(name)} in lower case`;
  if (/^(consul|mesh-gateway|.*-sidecar-proxy)$/.test(name)) {
    return `the name ${name} is reserved for servers, gateways and sidecars: choose another one`;
  }
  return serviceNameViolation(name);
}

const CALLERS_MAX = 100;

/** For the name in a list of callers, without its place. */
function callerNameViolation(name: string): string | undefined {
  if (namesPeople(name)) return peopleSourceViolation(name);
  return name === '*' ? undefined : serviceNameViolation(name);
}

export function callersViolation(callers: readonly string[]): string | undefined {
  if (callers.length > CALLERS_MAX) return `at most ${CALLERS_MAX} callers can be allowed at once`;
  return callers.flatMap((caller) => {
    const { Name, Peer } = parseCaller(caller);
    const ofName = callerNameViolation(Name);
    return ofName ?? (Peer === '' ? null : peerNameViolation(Peer)) ?? [];
  })[0];
}
