/**
 * Finds the faults that nothing has run into yet: a path that drops large packets or new connections,
 * and a replication token that lacks a rule. A trial runs `federation explain` for one link. The
 * chart `machines/server/link-trials.ts` decides when.
 *
 * Only a federation that was set up by hand is tried. There a typing error in a policy is likely,
 * while the spokes of `mobius start` are often many, and pay for each byte.
 */

import { ExplainRequest, type Explanation } from '../../model/federation/federation-explain.ts';
import type { Problem } from '../../model/federation/overview.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import { FEDERATION_EXPLAIN_OWN } from '../../rpc/methods/federation-explain.ts';
import { maxIndex } from '../../state/store/index-rows.ts';
import { aclPoliciesTable, aclRolesTable } from '../../state/store/tables.ts';
import { timeText } from '../links/faults.ts';
import { hasTrait } from '../problems/table.ts';
import { FEW_PEERS } from '../status/gather.ts';
import type { StatusSources } from '../status/server-report.ts';
import type { Tried } from './causes.ts';
import { keyOf } from './problems.ts';

type Sources = Pick<StatusSources, 'datacenter' | 'clock' | 'links' | 'store' | 'renews'>;

/** What the chart needs to know which trials are due. */
export interface LinksLook {
  /** By the name of its datacenter, whether a link is up. */
  readonly links: ReadonlyMap<string, boolean>;
  /** The index of the policies and roles. */
  readonly aclIndex: number;
  /** On the monotonic clock. */
  readonly nowMs: number;
}

/** How the status reaches the actor `link-trials`. */
export interface TrialAccess {
  /** Starts the trials that are due. */
  want(look: LinksLook): void;
  /** The same, and resolves when no trial runs, or after `timeoutMs`. */
  await(look: LinksLook, timeoutMs: number): Promise<void>;
  /** What the last trial of each link has found. */
  faults(): ReadonlyMap<string, Problem>;
}

/** `undefined` if the links of this server are not tried. */
export function lookAtLinks({ links, renews, store, clock }: Sources): LinksLook | undefined {
  if (renews || links().size === 0 || links().size >= FEW_PEERS) return undefined;
  return {
    links: new Map([...links()].map(([name, { state }]) => [name, state === 'up'])),
    aclIndex: maxIndex(store.view(), aclPoliciesTable.name, aclRolesTable.name),
    nowMs: clock.monotonic(),
  };
}

/** What the trials of the links that are up have found. */
export function listTriedProblems(
  { datacenter, links }: Sources,
  faults: ReadonlyMap<string, Problem>,
): readonly Tried[] {
  return [...faults].flatMap(([name, problem]) =>
    links().get(name)?.state === 'up' ? { problem, ends: [datacenter, name] } : [],
  );
}

/** Tries the link to `To`. `known` is what its last trial has found. */
export async function tryLink(
  { datacenter: From, clock }: Sources,
  rpc: RpcCaller,
  To: string,
  known: Problem | undefined,
): Promise<Problem | undefined> {
  const explain = () => rpc.call(FEDERATION_EXPLAIN_OWN, ExplainRequest.of({ From, To }));
  const first = await explain();
  // The servers notice all other faults by themselves.
  if (!hasTrait(first.id, 'latent')) return undefined;
  if (first.id === known?.Kind) return problemFrom(first, known.Since);
  // One late answer of a busy host is no fault.
  const isSure = first.id === 'token.rules' || (await explain()).id === first.id;
  return isSure ? problemFrom(first, timeText(clock.now())) : undefined;
}

function problemFrom(found: Explanation, Since: string): Problem {
  const { id: Kind, datacenter: Site, cause: Cause, remedy: Remedy, remedyParts } = found;
  return {
    ...{ Key: keyOf(Kind, Site), Kind, Health: 'warning', Site, Subject: '', Since, Cause },
    ...{
      Remedy,
      RemedyParts: remedyParts,
      Fields: { datacenter: [Site] },
      Acceptable: true,
      AcceptedAt: '',
      Alike: null,
      Digest: '',
    },
  };
}
