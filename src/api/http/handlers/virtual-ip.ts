/** `/v1/internal/service-virtual-ip` (since Consul 1.16): manually assigned IPs of a service. */

import * as input from '../../../model/json/input.ts';
import { bool, list, object, str } from '../../../model/json/output.ts';
import { ManualAddressesRequest, type ManualAddressesResponse } from '../../../model/virtual-ip.ts';
import { INTERNAL_ASSIGN_MANUAL_SERVICE_VIPS } from '../../../rpc/methods/internal.ts';
import type { HttpContext } from '../context.ts';
import { badRequest, type HttpAnswer, type HttpRequest, jsonAnswer } from '../message.ts';
import { refuseNamespace, requestToken } from '../options.ts';
import type { Route } from '../router.ts';
import { decodedText } from './body.ts';

export const VIRTUAL_IP_ROUTES: readonly Route<HttpContext>[] = [
  { path: '/v1/internal/service-virtual-ip', methods: ['PUT'], handler: assign },
];

const requestInput = input.object(
  { Service: input.str, ManualVIPs: input.list(input.str), Datacenter: input.str },
  { name: 'AssignServiceManualVIPsRequest', unknown: 'refuse' },
);

type Owner = NonNullable<ManualAddressesResponse['UnassignedFrom']>[number];

const responseJson = object<ManualAddressesResponse>({
  Found: bool,
  UnassignedFrom: list(
    object<Owner>({ ServiceName: object({ Name: str }), Peer: str } as never),
    'null',
  ),
});

async function assign(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  const wish = decodedText((await http.body()).toString('utf8'), requestInput, badRequest);
  const request = ManualAddressesRequest.of({
    ...wish,
    Datacenter: wish.Datacenter || context.agent.own.datacenter,
    Token: requestToken(http) || context.agent.defaultToken(),
  });
  const method = INTERNAL_ASSIGN_MANUAL_SERVICE_VIPS;
  return jsonAnswer(responseJson.text(await context.rpc.call(method, request, http.signal)));
}
