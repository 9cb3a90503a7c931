/**
 * Each operation is drawn for each kind of place. This table lists the pairs that do not apply, with the
 * reason, and the command that must refuse it and name the place. `pairs.test.ts` plays all pairs.
 */

import type { OperationName } from './operations/all.ts';
import { demand, type Line, nodeAt, run } from './operator.ts';
import type { Datacenter, Scene } from './scene.ts';

export const KINDS = [
  'hub',
  'spoke',
  'site',
  'peer',
] as const satisfies readonly Datacenter['kind'][];
type Kind = Datacenter['kind'];

type Asking = (place: string, primary: string) => Line;

interface Exception {
  readonly reason: string;
  /** The command at the primary that would ask for it. */
  readonly line: Asking | 'no command refuses it';
}

const OWN_FEDERATION = 'it is a federation of its own';
const outside = (line: Asking) => ({
  site: { reason: OWN_FEDERATION, line },
  peer: { reason: OWN_FEDERATION, line },
});
const NO_HUB = 'the primary must accept connections, since sites and spokes dial it';
const promote: Asking = (place) => ['federation promote', '-yes', place];
const inviteAsSite: Asking = (place) => ['federation invite', '-untrusted', place];
const setAddress: Asking = (place) => ['federation set-address', place, 'moved.example:8443'];

const NO_KEEPER: { readonly peer: Exception } = {
  peer: {
    reason: 'a peer has no keeper in this federation',
    line: (place) => ['backup fetch', place],
  },
};
const NO_ADDRESS = {
  reason: 'it only dials out, so it has no address that others know',
  line: setAddress,
};
const NO_SITE = {
  reason: 'a stolen server of this kind is expelled, and the secrets are rotated',
  line: inviteAsSite,
};
const NO_PEERING: Exception = {
  reason: 'it joins with an invitation; as in Consul, a peer may have the name of a datacenter',
  line: 'no command refuses it',
};

const NO_FLEET: Exception = {
  reason:
    "a fleet's file lists only sites; a file is needed to ask, as in test/cli/fleet/plan.test.ts",
  line: 'no command refuses it',
};

const OWN_HOSTS: Exception = {
  reason: 'only the agents of a site are asked from afar',
  line: (place) => ['reload', `-datacenter=${place}`],
};

const EXCEPTIONS: Record<OperationName, Partial<Record<Kind, Exception>>> = {
  admit: outside((place) => ['federation admit', place]),
  apart: outside((place, primary) => ['federation shape', `-apart=${place}:${primary}`]),
  applyFile: { hub: NO_FLEET, spoke: NO_FLEET, peer: NO_FLEET },
  backUp: {
    peer: { reason: OWN_FEDERATION, line: (place) => ['backup to', place] },
  },
  deny: {},
  expel: {},
  expose: {},
  fromHub: { hub: OWN_HOSTS, spoke: OWN_HOSTS, peer: OWN_HOSTS },
  goBack: {},
  joinDatacenter: { peer: { reason: 'a peer comes with the operation peer', line: inviteAsSite } },
  joinNode: {},
  loseMajority: {},
  moveHub: {
    spoke: NO_ADDRESS,
    site: NO_ADDRESS,
    peer: { reason: 'a peer learns new addresses over its peering', line: setAddress },
  },
  peer: {
    hub: NO_PEERING,
    spoke: NO_PEERING,
    site: {
      reason: 'its link is its peering',
      line: (place) => ['peering generate-token', `-name=${place}`],
    },
  },
  promote: { spoke: { reason: NO_HUB, line: promote }, ...outside(promote) },
  promoteByForce: {
    spoke: {
      reason: `${NO_HUB}. A forced move only warns of that, since it may be the last way out`,
      line: 'no command refuses it',
    },
    ...outside((place) => ['federation promote', '-yes', '-force', place]),
  },
  remove: {
    peer: { reason: 'a peering is deleted', line: (place) => ['federation remove', '-yes', place] },
  },
  repairLog: {},
  restart: {},
  restore: NO_KEEPER,
  restoreByFile: { hub: NO_FLEET, spoke: NO_FLEET, peer: NO_FLEET },
  restoreFromDirectory: NO_KEEPER,
  restoreTwice: NO_KEEPER,
  restoreWithoutKeeperServer: NO_KEEPER,
  rotate: outside((place) => ['federation rotate', '-yes', '-tokens', place]),
  secondHub: { hub: NO_FLEET, spoke: NO_FLEET, peer: NO_FLEET },
  setAddress: {
    spoke: NO_ADDRESS,
    site: NO_ADDRESS,
    peer: { reason: 'a peer learns new addresses over its peering', line: setAddress },
  },
  share: {
    peer: {
      reason: 'a peer gets services, but no keys',
      line: (place) => ['kv share', 'refused/', place],
    },
  },
  suspend: { hub: NO_FLEET, spoke: NO_FLEET, peer: NO_FLEET },
  theft: { hub: NO_SITE, spoke: NO_SITE, peer: NO_SITE },
  undo: {},
};

export function applies(operation: OperationName, kind: Kind): boolean {
  return EXCEPTIONS[operation][kind] === undefined;
}

/** Asks for every pair that does not apply, for the places that the scene has. */
export async function checkRefusals(scene: Scene): Promise<void> {
  const wrong: string[] = [];
  for (const { name, kind } of scene.datacenters) {
    for (const { [kind]: exception } of Object.values(EXCEPTIONS)) {
      if (typeof exception?.line !== 'function') continue;
      const line = exception.line(name, scene.primary.name);
      const { exit, stdout, stderr } = await run(scene, nodeAt(scene, scene.primary), line);
      const said = `"mobius ${line.join(' ')}" exits with ${exit}: ${stdout}${stderr}`;
      if (exit === 0 || !stderr.includes(name)) wrong.push(`${said} (${exception.reason})`);
    }
  }
  demand(wrong.length === 0, `these commands must refuse by name:\n${wrong.join('\n')}`);
}
