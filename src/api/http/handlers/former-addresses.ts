/** The routes with which an operator follows the move of a gateway, and retires its former address. */

import { isDiscovery, readGatewayAddress } from '../../../federation/gateway-address.ts';
import { FormerAddressStatus, Retirement } from '../../../model/federation/former-address.ts';
import { list } from '../../../model/json/output.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import {
  OPERATOR_FORMER_ADDRESSES,
  OPERATOR_RETIRE_ADDRESS,
} from '../../../rpc/methods/former-addresses.ts';
import { prefixedBadRequest } from '../message.ts';
import { routesOf } from '../operation.ts';
import { flag, text } from '../parameters.ts';
import { ask, call } from '../plain-operations.ts';
import { isSet } from './federation-change.ts';

export const FORMER_ADDRESS_ROUTES = routesOf({
  'GET /v1/operator/federation/former-addresses': ask({
    says: 'Lists the former addresses of the gateways, and who still needs each.',
    rpc: OPERATOR_FORMER_ADDRESSES,
    reply: list(jsonOf(FormerAddressStatus)),
  }),
  'PUT /v1/operator/federation/retire-address': call({
    says: 'Closes a former address of a gateway, unless it is still needed. The reply says which.',
    parameters: {
      address: text('The former address, as `HOST:PORT`.'),
      force: flag('Retires it although it is still needed.'),
    },
    rpc: OPERATOR_RETIRE_ADDRESS,
    fields: ({ http }) => ({
      Address: addressIn(http.query.get('address')),
      Force: isSet(http, 'force'),
    }),
    reply: jsonOf(Retirement),
  }),
});

function addressIn(given: string): string {
  const read = readGatewayAddress(given);
  if (read.ok && !isDiscovery(given)) return read.address;
  throw prefixedBadRequest(`the address must be HOST:PORT, got ${JSON.stringify(given)}`);
}
