/** The resolver of a host stops answering, and its connections are reset so that it needs names. */

import { onHost } from './victim.ts';

export const silentResolver = onHost(({ host, datacenter }, { stage, nodes }) => {
  const undo = host.silenceResolver();
  const far = nodes.filter((node) => node.datacenter !== datacenter).map((node) => node.host);
  stage.reset([host], far);
  return ['has a resolver that does not answer', undo];
});
