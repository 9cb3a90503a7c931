/** A host loses power, its node is killed, or it is frozen as a paused virtual machine is. */

import { onHost } from './victim.ts';

export const powerLoss = onHost((node) => {
  const release = node.hold();
  node.host.cutPower();
  return ['loses power', release];
});

export const kill = onHost((node) => {
  const release = node.hold();
  node.host.signal('SIGKILL');
  return ['is killed', release];
});

export const freeze = onHost(({ host }) => ['is frozen', host.freeze()]);
