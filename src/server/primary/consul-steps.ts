/**
 * Writes the instructions that the plan of a promotion or removal gives for datacenters of Consul.
 * Their servers do not read the charter, so operators must change their
 * settings by hand.
 */

import { blank, inSentence, programCommand } from '../../base/shell/command.ts';
import { carriesServers, wanAddress } from '../../federation/gateway-addresses.ts';
import { federationState } from '../../state/store/read/small-tables.ts';
import type { SurveyDeps } from './survey.ts';

function settingsFor({ store, throughGateways }: SurveyDeps, primary: string): string {
  const name = `primary_datacenter = "${primary}"`;
  if (!throughGateways) return name;
  const gateways = federationState(store.view(), primary).result?.MeshGateways ?? [];
  const addresses = [...new Set(gateways.filter(carriesServers).map(wanAddress))];
  return `${name} and primary_gateways = ${JSON.stringify(addresses)}`;
}

export function stepsAfterMove(
  deps: SurveyDeps,
  move: { readonly From: string; readonly To: string; readonly Forced: boolean },
): readonly string[] {
  const { From, To, Forced } = move;
  const until = Forced
    ? `Until then it replicates nothing, and refuses certificates under the new root. It then deletes what ${To} lacks without asking: run "consul snapshot save" there first.`
    : `Until then it replicates through ${From}, which must not be removed before.`;
  return deps
    .foreign()
    .filter((name) => name !== From)
    .map(
      (name) =>
        `${name}: set ${settingsFor(deps, To)} on each server, and restart them one by one. ${until}`,
    );
}

/**
 * The instruction for a lost primary whose servers would not step down by themselves when they
 * return.
 */
export function stepsOfLostPrimary(deps: SurveyDeps, name: string, to: string): string {
  return (
    `${name}, if its servers are Consul's: they never step down. Before ` +
    `they start again, set ${settingsFor(deps, to)}, a replication token and enable_token_replication.`
  );
}

export function stepsToPromoteByHand(deps: SurveyDeps, name: string): readonly string[] {
  return [
    `${name}: stop global writes, and wait until it has replicated them. On each server set primary_datacenter = "${name}" and a new acl.tokens.initial_management, remove primary_gateways, and restart it.`,
    `${name}: run "consul connect ca set-config" with a new PrivateKey and ForceWithoutCrossSigning. It signs nothing before.`,
    `All other datacenters: set ${settingsFor(deps, name)} on each server, and restart it. The former primary also needs a replication token.`,
  ];
}

export function stepsAfterRemoval(deps: SurveyDeps, removed: string): readonly string[] {
  const leave = programCommand('consul', 'force-leave', '-prune', blank(`NODE.${removed}`));
  return deps
    .foreign()
    .filter((name) => name !== removed)
    .map(
      (name) =>
        `${name}: its servers know no removal, and let ${removed} in. Stop the servers of ${removed}, run ${inSentence(leave)} for each that "consul members -wan" still lists, and only then replace the gossip key.`,
    );
}
