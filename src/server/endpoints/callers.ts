/** `Callers.…` on a server. `calls/addresses.ts` chooses the addresses. */

import { WorkQueue } from '../../base/work-queue.ts';
import { outsideKind } from '../../federation/sites/places.ts';
import {
  type AddressRequest,
  ASKED_CALLERS_MAX,
  CALLER_NAME_LENGTH_MAX,
  type CallerAddress,
} from '../../model/calls/addresses.ts';
import { type CallerId, isKnownKind, peerOf } from '../../model/calls/callers.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import { CALLERS_ASSIGN, CALLERS_LIST } from '../../rpc/methods/callers.ts';
import { within } from '../../world/within.ts';
import { type AddressBook, keepAddressBook, NewCallerRates, placeOf } from '../calls/addresses.ts';
import { storesOwnRows } from '../withdrawals/support.ts';
import type { Needs, WriteDeps } from './deps.ts';
import { leadingCurrent, readable } from './read.ts';

/** A first call may be waiting, so a primary that is slower is left out. */
const PRIMARY_MS = 1_500;

interface CallerDeps
  extends WriteDeps,
    Needs<'rpc' | 'lanMembers' | 'datacenters' | 'replication'> {
  readonly replicationToken: () => string;
}

export function callerEndpoints(deps: CallerDeps): readonly ServedMethod[] {
  const assigning = new WorkQueue();
  const readBook = keepAddressBook(deps.store);
  const rates = new NewCallerRates();
  return [
    serve(CALLERS_LIST, async (request) => {
      await readable(deps, request);
      return readBook().all;
    }),
    serve(CALLERS_ASSIGN, async (request, origin) => {
      const callers = listAsked(deps, request);
      const book = readBook();
      const known = callers.flatMap((one) => book.find(one) ?? []);
      const missing = callers.filter((one) => book.find(one) === undefined);
      if (missing.length === 0) return known;
      try {
        if (!deps.consensus.view().leading) {
          const ofLeader = { ...request, AllowStale: false };
          if (!request.AllowStale) throw new RpcError('this server is no longer the leader');
          return await deps.rpc.call(CALLERS_ASSIGN, ofLeader, origin.signal, origin.hops);
        }
        const admitted = missing.filter((one) => rates.admits(one, deps.clock.monotonic()));
        if (admitted.length === 0) throw new RpcError('its place has had too many new callers');
        const preferred = await askPrimary(deps, admitted);
        const given = await assigning.run(() => assign(deps, readBook, admitted, preferred));
        return [...known, ...given];
      } catch (error) {
        // The sidecar asks again for each caller that is left out, and then gets the error.
        if (known.length > 0) return known;
        throw error;
      }
    }),
  ];
}

/** A sidecar's token must not use up the prefixes, so it gets none for a place that is not known. */
function listAsked(deps: CallerDeps, { Service, Callers }: AddressRequest): readonly CallerId[] {
  if (Callers.length > ASKED_CALLERS_MAX) {
    throw new RpcError(`a request names at most ${ASKED_CALLERS_MAX} callers`);
  }
  const datacenters = deps.datacenters().map((name) => name.toLowerCase());
  const isKnown = (one: CallerId): boolean =>
    datacenters.includes(one.Place) || outsideKind(deps.store.view(), peerOf(one)) !== undefined;
  return Callers.filter(
    (one) =>
      isKnownKind(one) && Math.max(one.Name.length, one.Place.length) <= CALLER_NAME_LENGTH_MAX,
  )
    .flatMap((one) => (one.Place === '' ? datacenters.map((Place) => ({ ...one, Place })) : one))
    .filter((one) => Service === '' || isKnown(one))
    .slice(0, ASKED_CALLERS_MAX);
}

/** Empty in the primary, and if that does not answer. The hash of a name then decides alone. */
async function askPrimary(deps: CallerDeps, callers: readonly CallerId[]) {
  const Datacenter = deps.replication()?.primary;
  if (Datacenter === undefined) return [];
  const preferred: CallerAddress[] = [];
  const ask = async (Callers: readonly CallerId[], signal: AbortSignal): Promise<void> => {
    const Token = deps.replicationToken();
    const request = { Datacenter, Service: '', Callers, AllowStale: true, Token };
    preferred.push(...(await deps.rpc.call(CALLERS_ASSIGN, request, signal)));
  };
  const both = (signal: AbortSignal) =>
    Promise.all([ask(callers.map(placeOf), signal), ask(callers, signal)]);
  // Calls must not need the primary, and the status reports that it is not reached.
  await within(deps.clock, PRIMARY_MS, both).catch(() => {});
  return preferred;
}

async function assign(
  deps: CallerDeps,
  readBook: () => AddressBook,
  callers: readonly CallerId[],
  preferred: readonly CallerAddress[],
): Promise<readonly CallerAddress[]> {
  if (!storesOwnRows(deps)) {
    throw new RpcError(`${deps.datacenter} cannot store addresses beside servers of Consul 1.8`);
  }
  await leadingCurrent(deps);
  const book = readBook();
  const given: CallerAddress[] = [];
  for (const caller of callers) {
    const one = await book.assign(deps.raftApply, caller, preferred);
    if (one !== undefined) given.push(one);
  }
  return given;
}
