/** Binds the chart `address-moves` to the store, to the links of sites, and to other datacenters. */

import { fromCallback, fromPromise } from 'xstate';
import {
  type AddressMovesEvent,
  addressMovesMachine,
} from '../../machines/leader/address-moves.ts';
import { listMoves } from '../../src/federation/moves/former-addresses.ts';
import { type AskingDeps, askFollowers } from '../../src/server/moves/asking.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import { followStore } from '../federation/store-watch.ts';

function movesIn(reader: StoreReader): AddressMovesEvent {
  return { type: 'moves.changed', isMoving: listMoves(reader).length > 0 };
}

export function createAddressMovesActor(deps: AskingDeps) {
  return addressMovesMachine.provide({
    actors: {
      storeWatch: fromCallback(({ sendBack }) => followStore(deps.store, movesIn, sendBack)),
      round: fromPromise(({ input, signal }) => askFollowers(deps, input, signal)),
    },
    actions: {
      announceFailure: (_, { error }) =>
        deps.log.error('cannot store who has the new address, will retry', { error }),
    },
  });
}
