/** Serves the list of former addresses and their retirement at a hub, and the trial at its callers. */

import { textOf } from '../../base/errors/text.ts';
import { wanAddress } from '../../federation/gateway/instances.ts';
import { addressText } from '../../federation/gateway/routes.ts';
import { trustedAuthorities } from '../../federation/joining/access.ts';
import {
  isRetired,
  listRegisteredMoves,
  retirementRow,
} from '../../federation/moves/former-addresses.ts';
import { Destinations } from '../../federation/paths/destinations.ts';
import { withCheckedNames, withProxy } from '../../federation/paths/far-dial.ts';
import { localityIn } from '../../federation/paths/stored.ts';
import { sharedSecretsIn } from '../../federation/secrets/shared-secrets.ts';
import { presentAuthority } from '../../federation/secrets/succession.ts';
import { tryHub } from '../../federation/sites/handshake.ts';
import { hubIn } from '../../federation/sites/records.ts';
import type {
  AddressTrial,
  AddressTrialReply,
  Retirement,
  RetireRequest,
} from '../../model/federation/former-address.ts';
import { type ServedMethod, serve } from '../../rpc/method.ts';
import {
  OPERATOR_FORMER_ADDRESSES,
  OPERATOR_RETIRE_ADDRESS,
  OPERATOR_TRY_ADDRESS,
} from '../../rpc/methods/former-addresses.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { ProxyLogin, World } from '../../world/world.ts';
import type { Needs } from '../endpoints/deps.ts';
import { describeMoves, listFollowers } from './followers.ts';

type HubDeps = Needs<'store' | 'raftApply' | 'clock' | 'datacenter'>;

export interface TrialDeps extends Needs<'store' | 'datacenter'> {
  readonly world: Pick<World, 'network' | 'clock' | 'disk' | 'proxies'>;
  readonly proxyLogin: ProxyLogin;
  readonly primary: () => string;
}

export function formerAddressEndpoints(deps: HubDeps): readonly ServedMethod[] {
  const { store, datacenter, clock } = deps;
  return [
    serve(OPERATOR_FORMER_ADDRESSES, async () =>
      describeMoves(store.view(), datacenter, clock.now()),
    ),
    serve(OPERATOR_RETIRE_ADDRESS, (request) => retire(deps, request)),
  ];
}

/** Only a server of `start` has the authority of its hub. */
export function addressTrialEndpoint(deps: TrialDeps): ServedMethod {
  return serve(OPERATOR_TRY_ADDRESS, (trial) => tryAddress(deps, trial));
}

async function retire(deps: HubDeps, { Address, Force }: RetireRequest): Promise<Retirement> {
  const { store, raftApply, datacenter, clock } = deps;
  const view = store.view();
  const meant = listRegisteredMoves(view)
    .filter(({ address }) => address.toLowerCase() === Address.toLowerCase())
    .filter((move) => !isRetired(view, move));
  const followers = meant.flatMap((move) => listFollowers(view, datacenter, move, clock.now()));
  const needing = followers.filter(({ NeedsFormer }) => NeedsFormer);
  const ForLaptops = (followers.some(({ State }) => State === 'unasked') && meant[0]?.to) || '';
  const Stranded = [...new Map(needing.map((one) => [`${one.Kind} ${one.Name}`, one])).values()];
  const Known = meant.length > 0;
  if (!Known || (Stranded.length > 0 && !Force))
    return { Known, Retired: false, Stranded, ForLaptops };
  for (const move of meant) await writeRecord(raftApply, retirementRow(move), {});
  return { Known, Retired: true, Stranded, ForLaptops };
}

async function tryAddress(deps: TrialDeps, trial: AddressTrial): Promise<AddressTrialReply> {
  const view = deps.store.view();
  const dial = hubIn(view) ? planSiteDial(deps, view, trial) : planSpokeDial(deps, view, trial);
  if (dial === undefined) return { IsStored: false, Error: '' };
  try {
    await dial();
    return { IsStored: true, Error: '' };
  } catch (error) {
    return { IsStored: true, Error: textOf(error) };
  }
}

/** Returns `undefined` unless the site has stored this address for its hub. */
function planSiteDial(
  { world, proxyLogin }: TrialDeps,
  reader: StoreReader,
  { Name, Address }: AddressTrial,
) {
  const hub = hubIn(reader);
  const place = hub?.places.find(({ datacenter }) => datacenter === Name && Name === hub.name);
  if (!place?.addresses.includes(Address)) return undefined;
  return () => tryHub(withProxy(world, proxyLogin), place, Address);
}

/** The same for a spoke, which dials only what its gateways would. */
function planSpokeDial(deps: TrialDeps, reader: StoreReader, { Name, Address }: AddressTrial) {
  const known = localityIn(reader, deps.datacenter, deps.primary());
  const all = Name === deps.datacenter ? [] : (known.federationGateways.get(Name) ?? []);
  const gateway = all.find((one) => addressText(wanAddress(one)) === Address);
  const certPem = trustedAuthorities(reader, deps.datacenter).get(Name);
  if (gateway === undefined || certPem === undefined) return undefined;
  const destinations = new Destinations(known, []);
  const place = { datacenter: Name, authority: presentAuthority(sharedSecretsIn(reader), certPem) };
  return async () => {
    const violation = destinations.violation(gateway, all);
    if (violation !== undefined) throw new Error(`${Address} ${violation}`);
    const checked = withCheckedNames(deps.world, () => destinations);
    await tryHub(withProxy(checked, deps.proxyLogin), place, Address);
  };
}
