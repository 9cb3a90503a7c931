/**
 * Carries out each change of the record that the datacenters share about their secrets: gossip
 * keys, current tokens and CAs, and the running rotation. Only the actor `secrets-record` calls
 * these functions. Every change computes new versions of some entries, and merges them into the
 * record.
 */

import { trustedAuthorities } from '../../federation/joining/access.ts';
import { pinOf } from '../../federation/joining/authority.ts';
import {
  after,
  merged,
  type Phase,
  type Rotation,
  runningRotation,
  type SharedSecrets,
  secretsOfDatacenter,
  sharedSecretsIn,
  writeSharedSecrets,
} from '../../federation/secrets/shared-secrets.ts';
import { listMovedSites } from '../../federation/sites/records.ts';
import { RpcError } from '../../rpc/method.ts';
import { caRoots } from '../../state/store/read/small-tables.ts';
import type { NewRotation, RotationAdvance, SecretsChanges } from './changes.ts';
import { addsTo, isRingChanged, ownName, ownRing, type SecretsDeps } from './keeping.ts';

export function secretsChanges(deps: SecretsDeps): SecretsChanges {
  const write = async (offer: (known: SharedSecrets) => Partial<SharedSecrets>): Promise<void> => {
    const view = deps.store.view();
    const known = sharedSecretsIn(view);
    const offered = offer(known);
    if (!addsTo(known, offered)) return;
    await writeSharedSecrets(deps.raftApply, view, merged(known, offered));
  };
  return {
    merge: (offered) => write(() => offered),
    'announce-authority': (announced) =>
      write((known) => {
        const authority = after(secretsOfDatacenter(known, deps.datacenter)?.authority, announced);
        return { datacenters: [[deps.datacenter, { authority }]] };
      }),
    'record-keyring': ({ keys }) =>
      write(({ gossip }) =>
        isRingChanged(deps, keys) ? { gossip: after(gossip, { keys, seenBy: ownName(deps) }) } : {},
      ),
    'set-site': ({ name, removed, hub, key }) =>
      write(({ sites }) => {
        const before = sites?.find(([one]) => one === name)?.[1];
        const next = (before?.version ?? 0) + 1;
        const version = removed ? chooseRemovalVersion(next, deps.clock.now()) : next;
        return { sites: [[name, { removed, hub, key, version }]] };
      }),
    'keep-moved-sites': ({ formerHub }) =>
      write(() => ({
        sites: listMovedSites(deps.store.view(), formerHub).map((site) => [
          site.name,
          after(site, { removed: false, hub: site.hub, key: site.key }),
        ]),
      })),
    'begin-rotation': (begun) => write((known) => beginning(deps, known, begun)),
    'advance-rotation': (advance) => write((known) => advancing(deps, known, advance)),
  };
}

/**
 * Returns the time of a removal as its version. A count of changes goes back with an old image, so a
 * removal there would lose against a lost admission that a snapshot or a neighbour brings back.
 * An admission only adds 1, because an invitation that is open again on the image must not undo a lost removal.
 */
function chooseRemovalVersion(next: number, nowMs: number): number {
  return Math.max(next, Math.floor(nowMs));
}

/**
 * Returns the entries that begin a rotation when they are stored: its first phase, the new gossip
 * key, and the requests to each datacenter for new tokens and a new CA.
 */
function beginning(
  deps: SecretsDeps,
  known: SharedSecrets,
  { rotation, mark, replacesManagement }: NewRotation,
): Partial<SharedSecrets> {
  if (runningRotation(known)) throw new RpcError('another rotation has just begun: try again');
  const { id, parts, datacenters, gossipKey } = rotation;
  const tokens = { mark, alone: false };
  const trusted = trustedAuthorities(deps.store.view(), deps.datacenter);
  const keys = [...new Set([...ownRing(deps), ...(known.gossip?.keys ?? []), gossipKey])];
  const ofDatacenter = (name: string) => {
    const [before, certPem] = [secretsOfDatacenter(known, name), trusted.get(name)];
    const order =
      certPem === undefined ? undefined : after(before?.order, { id, pin: pinOf(certPem) });
    return {
      tokens: parts.includes('tokens') ? after(before?.tokens, tokens) : undefined,
      order: parts.includes('agent-ca') ? order : undefined,
    };
  };
  return {
    rotation: after(known.rotation, { ...rotation, phase: 'introducing' as const }),
    gossip: gossipKey === '' ? undefined : after(known.gossip, { keys }),
    management: replacesManagement ? after(known.management, tokens) : undefined,
    datacenters: datacenters.map((name) => [name, ofDatacenter(name)] as const),
  };
}

/**
 * Returns the entries that move a rotation to its next phase, and tell the datacenters what to do
 * in it. Returns none if the rotation has moved on in the meantime.
 */
function advancing(
  deps: SecretsDeps,
  known: SharedSecrets,
  { rotation, outcome }: RotationAdvance,
): Partial<SharedSecrets> {
  if (known.rotation?.id !== rotation.id || known.rotation.phase !== rotation.phase) return {};
  return {
    ...ordersOfPhase(deps, known, rotation, outcome.phase),
    rotation: after(known.rotation, { ...rotation, ...outcome }),
  };
}

function ordersOfPhase(
  { store }: SecretsDeps,
  known: SharedSecrets,
  { gossipKey }: Rotation,
  phase: Phase,
): Partial<SharedSecrets> {
  const { gossip, management, mesh } = known;
  if (phase === 'switching') {
    return { gossip: after(gossip, { keys: [...new Set([gossipKey, ...(gossip?.keys ?? [])])] }) };
  }
  if (phase === 'renewing') {
    const roots = caRoots(store.view()).result.map(({ ID }) => ID);
    const replaced = [...new Set([...(mesh?.replaced ?? []), ...roots])];
    return { mesh: after(mesh, { replaced, distrusted: mesh?.distrusted ?? [] }) };
  }
  if (phase !== 'retiring') return {};
  const alone = (fact: typeof management) =>
    fact === undefined || fact.alone ? undefined : after(fact, { ...fact, alone: true });
  return {
    gossip: gossipKey === '' ? undefined : after(gossip, { keys: [gossipKey] }),
    management: alone(management),
    datacenters: known.datacenters.map(([name, { tokens }]) => [name, { tokens: alone(tokens) }]),
  };
}
