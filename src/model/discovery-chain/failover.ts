/** Failover: the targets that are tried when none of a target's instances is healthy. */

import type { ResolverFailover } from '../config-entry/routing.ts';
import type { DiscoveryResolver } from './discovery-chain.ts';
import type { ChainDraft } from './draft.ts';
import { type Resolution, resolve } from './resolution.ts';
import { hasTooManyFailovers } from './size.ts';
import { retargeted, targetId } from './target.ts';
import type { TargetName } from './target-name.ts';

/** The rule for all subsets that have no rule of their own. */
const EVERY_SUBSET = '*';

/**
 * `null` if there is no failover target. Failover targets are resolved like any other name, but
 * their own failover rules are ignored. Also `null` once the chain has too many, for which
 * `compileChain` refuses it.
 */
export function failoverOf(
  draft: ChainDraft,
  resolution: Resolution,
): DiscoveryResolver['Failover'] {
  const { target } = resolution;
  const { subset, rule } = ruleOf(resolution);
  if (rule === undefined) return null;
  const key = JSON.stringify([subset, target.service]);
  const isChecked = draft.checkedRules.has(key);
  draft.checkedRules.add(key);
  if (hasTooManyFailovers(draft)) {
    if (!isChecked) requireValidTargets(draft, target, rule);
    return null;
  }
  const others = wantedTargets(target, rule).filter((one) => targetId(one) !== targetId(target));
  draft.failoverTargets += others.length;
  if (others.length === 0) return null;
  return { Targets: others.map((one) => resolve(draft, one).id) };
}

/** Throws what `failoverOf` would throw. As in `requireValidTargets`, once for each rule is enough. */
export function checkFailover(draft: ChainDraft, resolution: Resolution): void {
  const { target } = resolution;
  const { subset, rule } = ruleOf(resolution);
  if (rule === undefined) return;
  if (draft.validParts.covers(draft, ['failover', target.service, subset])) return;
  for (const one of wantedTargets(target, rule)) resolve(draft, one);
}

/** The rule that applies to a target, and the name under which its resolver lists it. */
function ruleOf({ target, resolver }: Resolution) {
  const rules = resolver?.Failover ?? {};
  const subset = Object.hasOwn(rules, target.subset) ? target.subset : EVERY_SUBSET;
  return { subset, rule: Object.hasOwn(rules, subset) ? rules[subset] : undefined };
}

/**
 * Throws what resolving all targets of the rule would throw, and adds none to the chain. Once for
 * each rule is enough: a target that keeps the subset of `target` differs from it only in its
 * datacenter, and whether a target is valid does not depend on that.
 */
function requireValidTargets(draft: ChainDraft, target: TargetName, rule: ResolverFailover): void {
  const aside = { ...draft, targets: new Map() };
  const Datacenters = rule.Datacenters?.slice(0, 1) ?? null;
  for (const one of wantedTargets(target, { ...rule, Datacenters })) resolve(aside, one);
}

/** The targets of the rule, or one for each of its datacenters, in its order. */
function wantedTargets(target: TargetName, rule: ResolverFailover): readonly TargetName[] {
  if (rule.Targets !== null && rule.Targets.length > 0) {
    return rule.Targets.map(({ Service, ServiceSubset, Datacenter, Peer }) =>
      retargeted(target, {
        service: Service,
        subset: ServiceSubset,
        datacenter: Datacenter,
        peer: Peer,
      }),
    );
  }
  const { Service: service, ServiceSubset: subset, Namespace: namespace } = rule;
  const datacenters = rule.Datacenters ?? [];
  return (datacenters.length === 0 ? [''] : datacenters).map((datacenter) =>
    retargeted(target, { service, subset, namespace, datacenter }),
  );
}
