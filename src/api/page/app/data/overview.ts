/** The JSON of `/v1/overview`, and of the federation's status, as several views read them. */

import { PLACE_KINDS } from '../../../../model/federation/place-kinds.ts';
import { isUnknownMethod } from '../../../../rpc/unknown-method.ts';
import { api, type ReplyOf } from '../../../../wire/http/api.ts';
import { type Live, type Part, useLive } from './live.ts';

export type Overview = ReplyOf<'GET /v1/overview'>;
export type Problem = NonNullable<Overview['Problems']>[number];
export type Site = NonNullable<Overview['Sites']>[number];

/** Whether a row is a datacenter of this federation. A kind of a later release is shown like a peer. */
export function isOfFederation({ Kind }: Pick<Site, 'Kind'>): boolean {
  return Object.entries(PLACE_KINDS).some(
    ([kind, { way }]) => kind === Kind && way === 'federation',
  );
}

export function useOverview(): Live<Overview> {
  return useLive(api('GET /v1/overview'));
}

/** Whether a datacenter has no such route, because it runs Consul. */
export function isUnsupported({ error }: Pick<Live<unknown>, 'error'>): boolean {
  return error !== undefined && (error.status === 501 || isUnknownMethod(error.message));
}

/** Whether a datacenter does not answer at all. */
export function isSilent(part: Part<unknown>): boolean {
  return (
    part.error !== undefined &&
    !isUnsupported(part) &&
    ![400, 403, 404, 413].includes(part.error.status)
  );
}

export interface CutDatacenter {
  readonly dc: string;
  /** Absent if it is not known. */
  readonly lastSeen: string | undefined;
  /** The servers, which gossip knows also while their datacenter does not answer. */
  readonly servers: readonly string[];
}

/**
 * What the local servers remember of the datacenters that do not answer. It is read only while there
 * is one, and is empty for a token without `operator:read`.
 */
export function useCutDatacenters(parts: readonly Part<unknown>[]): readonly CutDatacenter[] {
  const silent = parts.filter(isSilent).map(({ dc }) => dc);
  const { value } = useLive(silent.length > 0 ? api('GET /v1/federation/status') : undefined);
  const all = value?.Datacenters ?? [];
  const links = all.find(({ Name }) => Name === value?.Datacenter)?.Links ?? [];
  return all
    .filter(({ Name }) => silent.includes(Name))
    .map(({ Name, ReportedAt, Servers }) => ({
      dc: Name,
      lastSeen: links.find(({ To }) => To === Name)?.LastSuccess || ReportedAt || undefined,
      servers: (Servers ?? []).filter(({ Status }) => Status !== 'left').map(({ Node }) => Node),
    }));
}
