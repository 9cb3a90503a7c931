/** Puts the effect of a change of access into sentences. The page loads this file. */

import { inSentence, mobius } from '../../base/shell/command.ts';
import { listNames } from '../../base/text/name-list.ts';
import { type AccessCall, type AccessEffect, describeRule, type JudgedAccess } from './access.ts';
import { callerOf, callerText } from './caller.ts';

/** Groups calls so that fifty shops take one line. `who` is such as `till in 50 sites (…)`. */
export function summarizeCalls(calls: readonly AccessCall[]) {
  const groups = new Map<string, { call: AccessCall; peers: string[] }>();
  for (const call of calls) {
    const key = JSON.stringify([call.caller.Name, call.service, call.caller.Peer === '']);
    const group = groups.get(key) ?? { call, peers: [] };
    group.peers.push(call.caller.Peer);
    groups.set(key, group);
  }
  return Array.from(groups.values(), ({ call: { caller, service }, peers }) => {
    const name = caller.Name === '*' ? 'every other caller' : caller.Name;
    return {
      who: caller.Peer === '' ? name : `${name} in ${describeSites(peers)}`,
      what: service === '*' ? 'every other service' : service,
    };
  });
}

export function describeSites(sites: readonly string[]): string {
  return sites.length > 3 ? `${sites.length} sites (${listNames(sites)})` : listNames(sites);
}

function describeCalls(calls: readonly JudgedAccess[], verb: string): readonly string[] {
  const partly = calls.filter(({ after }) => after.passes === 'some');
  const wholly = calls.filter(({ after }) => after.passes !== 'some');
  return [
    ...summarizeCalls(wholly).map(({ who, what }) => `${who} ${verb} ${what}.`),
    ...summarizeCalls(partly).map(({ who, what }) => `${who} ${verb} some requests to ${what}.`),
  ];
}

/** A sidecar ends the connections of a place to which its service is no longer exported, and no others. */
function describeOpenConnections(
  losses: readonly JudgedAccess[],
  ended: readonly AccessCall[],
): readonly string[] {
  const staying = losses.filter(({ after }) => after.isOffered);
  const nameServices = (calls: readonly AccessCall[]) =>
    listNames(new Set(summarizeCalls(calls).map(({ what }) => what)));
  const forSites = staying.some(({ caller }) => caller.Peer !== '')
    ? ", or end its export to that site, as suspending the site in a fleet's file does"
    : '';
  const places = [...new Set(ended.map(({ caller }) => caller.Peer))];
  return [
    ended.length > 0 &&
      `Built-in sidecars end the open connections from ${describeSites(places)} to ${nameServices(ended)}.`,
    staying.length > 0 &&
      `Connections to ${nameServices(staying)} that are open stay open. To end them, restart the service${forSites}.`,
  ].filter((text) => text !== false);
}

function describeDenial({ rule, stopsAnybody, passing }: AccessEffect['denials'][number]) {
  const denial = `The denial ${describeRule(rule)}`;
  const winners = [...new Set(passing.flatMap(({ after }) => after.rule ?? []))];
  const [first] = winners;
  if (first === undefined) {
    return stopsAnybody ? [] : `${denial} stops nobody: no such call was allowed here.`;
  }
  const flags = { replace: true, deny: true };
  const deny = mobius(
    'intention create',
    flags,
    callerText(callerOf(first)),
    first.DestinationName,
  );
  const win = winners.length === 1 ? 'is more exact, and wins' : 'are more exact, and win';
  return `${denial} ${stopsAnybody ? 'does not stop everybody' : 'stops nobody'}: ${listNames(winners.map(describeRule))} ${win}. To deny such a call, run ${inSentence(deny)}.`;
}

/** Whole sentences; none if no call changes. Gains and losses each take at most `linesMax`. */
export function describeEffect(
  { gains, losses, cut, denials }: AccessEffect,
  linesMax = 10,
): readonly string[] {
  const limit = (lines: readonly string[], what: string) =>
    lines.length > linesMax
      ? [...lines.slice(0, linesMax), `There are ${lines.length - linesMax} more ${what}.`]
      : lines;
  return [
    ...limit(describeCalls(gains, 'gains'), 'gains'),
    ...limit(describeCalls(losses, 'loses'), 'losses'),
    ...describeOpenConnections(losses, cut),
    ...limit(denials.flatMap(describeDenial), 'such denials'),
  ];
}
