/** The methods with which a hub follows the move of a gateway, and retires its former address. */

import { DCSpecificRequest } from '../../model/blocks.ts';
import {
  AddressTrial,
  AddressTrialReply,
  FormerAddressStatus,
  Retirement,
  RetireRequest,
} from '../../model/federation/former-address.ts';
import { list } from '../../wire/msgpack/schema.ts';
import { ONLY_READS, ROUTINE_READ } from '../effect.ts';
import type { RpcMethod } from '../method.ts';

export const OPERATOR_FORMER_ADDRESSES: RpcMethod<
  DCSpecificRequest,
  readonly FormerAddressStatus[]
> = {
  name: 'Operator.FormerAddresses',
  request: DCSpecificRequest,
  reply: list(FormerAddressStatus),
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'leader', staleness: 'refused' },
};

export const OPERATOR_RETIRE_ADDRESS: RpcMethod<RetireRequest, Retirement> = {
  name: 'Operator.RetireAddress',
  request: RetireRequest,
  reply: Retirement,
  effect: {
    does: 'change',
    object: ({ Address }) => Address,
    failure: (_, { Known, Retired }) =>
      Retired ? undefined : Known ? 'it is still needed' : 'it is no former address',
    command: ({ Address }) => ({ Name: 'federation retire-address', words: [Address] }),
  },
  sinceProtocol: 1,
  needs: { rights: () => [['operator:write']] },
  routing: { to: 'leader', access: 'write' },
};

/** It dials only an address that the datacenter has stored for its hub, and would dial anyway. */
export const OPERATOR_TRY_ADDRESS: RpcMethod<AddressTrial, AddressTrialReply> = {
  name: 'Operator.TryAddress',
  request: AddressTrial,
  reply: AddressTrialReply,
  effect: ROUTINE_READ,
  sinceProtocol: 1,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'leader', staleness: 'refused' },
};
