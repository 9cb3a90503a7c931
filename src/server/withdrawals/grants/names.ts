/**
 * Names tokens and grants in the ledger. Every datacenter has the whole ledger, so a name says where it
 * applies: in one mesh for what the primary writes, and in one datacenter for exports, shares and suspensions.
 */

import { digestOf } from '../../../federation/members/digest.ts';
import type { ACLToken } from '../../../model/acl/acl.ts';
import { parseIfJson } from '../../../model/fleet/keys.ts';
import type { Caller } from '../../../model/intention/caller.ts';
import type { Withdrawal } from '../../../model/withdrawals/withdrawal.ts';
import { TEXTS } from '../../../state/rows/row.ts';
import { caConfiguration } from '../../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../../state/store/view.ts';

/** A datacenter that joins another federation gets its ID, so its earlier entries delete nothing there. */
export function readMeshId(reader: StoreReader): string {
  return (caConfiguration(reader).result?.ClusterID ?? '').slice(0, 8);
}

export function scopedName(scope: string, ...parts: readonly string[]): string {
  return JSON.stringify([scope, ...parts]);
}

/** The parts of an entry's name; `undefined` if it applies elsewhere. */
export function readParts({ Name }: Withdrawal, scope: string): readonly string[] | undefined {
  const parts = TEXTS.safeParse(parseIfJson(Name)).data;
  return parts?.[0] === scope ? parts.slice(1) : undefined;
}

export function tokenName({ SecretID }: Pick<ACLToken, 'SecretID'>): string {
  return digestOf(SecretID);
}

export function intentionName(mesh: string, service: string, { Name, Peer }: Caller): string {
  return scopedName(mesh, service, Name, Peer);
}

/** Other sites get this name too, and must not learn from it which sites there were. */
export function siteName(site: string): string {
  return digestOf(site).slice(0, 16);
}
