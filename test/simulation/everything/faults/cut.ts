/** The network drops the packets of a host or between datacenters, or resets their connections. */

import type { Fault } from '../operation.ts';
import type { Datacenter } from '../scene.ts';
import type { Host, Stage, Undo } from '../stage.ts';
import { onHost } from './victim.ts';

const hostsOf = (datacenters: readonly Datacenter[]): readonly Host[] =>
  datacenters.flatMap(({ nodes }) => nodes.map(({ host }) => host));

export function cutBothWays(stage: Stage, one: readonly Host[], other: readonly Host[]): Undo {
  const undos = [stage.cut(one, other), stage.cut(other, one)];
  return () => {
    for (const undo of undos) undo();
  };
}

export const cutHost = onHost(({ host }, { stage, datacenters }) => [
  'is cut off',
  cutBothWays(stage, [host], hostsOf(datacenters)),
]);

export const cutLink: Fault = async (scene) => {
  const { stage, datacenters, random } = scene;
  const one = scene.pick(datacenters);
  const others = datacenters.filter((other) => other !== one && random.chance(0.7));
  if (one === undefined || others.length === 0) return undefined;
  const [near, far] = [hostsOf([one]), hostsOf(others)];
  const names = others.map(({ name }) => name).join(' and ');
  return random.chance(0.25)
    ? { text: `no packet of ${one.name} reaches ${names}`, end: stage.cut(near, far) }
    : { text: `${one.name} is cut off from ${names}`, end: cutBothWays(stage, near, far) };
};

export const reset = onHost(({ host }, { stage, datacenters }) => {
  const others = hostsOf(datacenters).filter((other) => other !== host);
  stage.reset([host], others);
  return ['has all its connections reset', () => {}];
});
