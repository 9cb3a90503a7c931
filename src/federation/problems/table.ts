/**
 * The table of all problems that `status`, `federation status` and `federation explain` can report.
 * Its parts are in `kinds/`, and `declaration.ts` says what an entry has. Finders give a kind and its
 * fields to `found.ts`, and `consequences.ts` drops the problems that others explain.
 */

import type { AnyDeclaration, Given, Trait } from './declaration.ts';
import { AGREEMENT_PROBLEMS } from './kinds/agreement.ts';
import { BACKUP_PROBLEMS } from './kinds/backups.ts';
import { CALL_PROBLEMS } from './kinds/calls.ts';
import { CATALOG_PROBLEMS } from './kinds/catalog.ts';
import { CERTIFICATE_PROBLEMS } from './kinds/certificates.ts';
import { GATEWAY_PROBLEMS } from './kinds/gateways.ts';
import { HOST_PROBLEMS } from './kinds/hosts.ts';
import { LINEAGE_PROBLEMS } from './kinds/lineage.ts';
import { PATH_PROBLEMS } from './kinds/paths.ts';
import { PEER_PROBLEMS } from './kinds/peers.ts';
import { PRIMARY_PROBLEMS } from './kinds/primary.ts';
import { REPORT_PROBLEMS } from './kinds/reports.ts';
import { SERVER_PROBLEMS } from './kinds/servers.ts';
import { SITE_PROBLEMS } from './kinds/sites.ts';

/** By the heading in the manual. */
export const PROBLEM_GROUPS = {
  'Datacenters and their reports': REPORT_PROBLEMS,
  'Nodes and services': CATALOG_PROBLEMS,
  Hosts: HOST_PROBLEMS,
  Calls: CALL_PROBLEMS,
  Servers: SERVER_PROBLEMS,
  Backups: BACKUP_PROBLEMS,
  'Untrusted sites': SITE_PROBLEMS,
  Peers: PEER_PROBLEMS,
  Gateways: GATEWAY_PROBLEMS,
  'Paths between datacenters': PATH_PROBLEMS,
  'Certificates and TLS': CERTIFICATE_PROBLEMS,
  'Settings, tokens and replication': AGREEMENT_PROBLEMS,
  'The primary': PRIMARY_PROBLEMS,
  'Old images': LINEAGE_PROBLEMS,
} satisfies Readonly<Record<string, Readonly<Record<string, AnyDeclaration>>>>;

type Table = typeof REPORT_PROBLEMS &
  typeof CATALOG_PROBLEMS &
  typeof HOST_PROBLEMS &
  typeof CALL_PROBLEMS &
  typeof SERVER_PROBLEMS &
  typeof BACKUP_PROBLEMS &
  typeof SITE_PROBLEMS &
  typeof PEER_PROBLEMS &
  typeof GATEWAY_PROBLEMS &
  typeof PATH_PROBLEMS &
  typeof CERTIFICATE_PROBLEMS &
  typeof AGREEMENT_PROBLEMS &
  typeof PRIMARY_PROBLEMS &
  typeof LINEAGE_PROBLEMS;

/** A kind is for programs: it stays the same between releases, and contains no name. */
export type Kind = keyof Table;

export type GivenFor<K extends Kind> = Given<Table[K]['fields']>;

/** A kind that is not in here is one of a later release. It is shown as it came, and explains nothing. */
export const PROBLEMS: ReadonlyMap<string, AnyDeclaration> = new Map(
  Object.values(PROBLEM_GROUPS).flatMap((group) => Object.entries<AnyDeclaration>(group)),
);

export function hasTrait(kind: string, trait: Trait): boolean {
  return PROBLEMS.get(kind)?.traits?.includes(trait) === true;
}
