/**
 * `mobius calls` lists each call that a service has answered, under the name of its caller and on the
 * host that has answered. The records stay on that host, so those of a lost one are not demanded.
 */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { recordedCaller } from '../calling.ts';
import type { AnsweredCall, Node } from '../node.ts';
import { insist } from '../operator.ts';
import { type Scene, Violation } from '../scene.ts';

/** The promise: a record is on the disk so soon. */
const SAVED_MS = 3 * SECOND_MS;

/** An object of `mobius calls -json`. */
interface Listed {
  readonly Caller: string;
  readonly Service: string;
  readonly Node: string;
  readonly Calls: number;
  readonly Outcome: string;
  readonly IsRelayed: boolean;
}

/** All must be well before. */
export async function checkRecords(scene: Scene): Promise<void> {
  // Callers go on while the lists are read, and their later calls are not demanded.
  const answered = new Map(scene.nodes.map((node) => [node, [...node.answered]]));
  await scene.stage.pause(SAVED_MS);
  const findings: string[] = [];
  for (const place of scene.datacenters) {
    const line = ['calls', '-json', '-since=1d', `-datacenter=${place.name}`] as const;
    const listed: readonly Listed[] = JSON.parse(
      (await insist(scene, place.partner ?? place, line)).stdout,
    );
    for (const node of place.nodes) {
      const own = listed.filter(({ Node, IsRelayed }) => Node === node.name && !IsRelayed);
      findings.push(...listMissing(node, answered.get(node) ?? [], own));
      findings.push(...listStrangers(scene, own));
    }
  }
  if (findings.length > 0)
    throw new Violation(`The records of calls are wrong:\n${[...new Set(findings)].join('\n')}`);
  scene.say(`The records have all ${[...answered.values()].flat().length} answered calls.`);
  scene.played.push('records');
}

function hasReached({ Outcome }: Listed): boolean {
  return Outcome !== 'refused' && Outcome !== 'gap';
}

/** A sidecar that is killed may lose its last records, but the list must then show a gap. */
function listMissing(node: Node, answered: readonly AnsweredCall[], listed: readonly Listed[]) {
  const hasGap = listed.some(({ Outcome }) => Outcome === 'gap');
  const due = answered.filter(({ atMs }) => !(hasGap && node.host.mayHaveLost?.(atMs, SAVED_MS)));
  const byPair = Map.groupBy(due, ({ caller, service }) => `${caller} to ${service}`);
  return [...byPair].flatMap(([pair, calls]) => {
    const count = listed
      .filter((one) => hasReached(one) && `${one.Caller} to ${one.Service}` === pair)
      .reduce((sum, { Calls }) => sum + Calls, 0);
    if (count >= calls.length) return [];
    return `- ${node.name} has answered ${calls.length} calls of ${pair}, and lists ${count}.`;
  });
}

function listStrangers({ routes, endedRoutes }: Scene, listed: readonly Listed[]) {
  const all = [...routes, ...endedRoutes];
  const isKnown = ({ Caller, Service }: Listed): boolean =>
    all.some((route) => route.service === Service && recordedCaller(route) === Caller);
  return listed
    .filter((one) => hasReached(one) && !isKnown(one))
    .map(({ Node, Caller, Service }) => `- ${Node} lists a call of ${Caller} to ${Service}.`);
}
