/** `/v1/operator/permits`: which host may use the name of which service. */

import { textOf } from '../../../base/errors/text.ts';
import { endOwnedCallers, hasLostPermit } from '../../../mesh/own/last-instance.ts';
import {
  CALLERS_MAY_STAY,
  callersViolation,
  type HostUse,
  OTHER_INTENTION,
  ownNameViolation,
  PermitRequest,
} from '../../../model/acl/host-access.ts';
import { DCSpecificRequest } from '../../../model/blocks.ts';
import { bool, object, str } from '../../../model/json/output.ts';
import { unknownMethodText } from '../../../rpc/errors.ts';
import { CATALOG_LIST_DATACENTERS } from '../../../rpc/methods/catalog.ts';
import { HOST_PERMIT, HOST_REVOKE } from '../../../rpc/methods/permits.ts';
import type { HttpContext } from '../context.ts';
import { badRequest, HttpError, type HttpRequest, jsonAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import { datacenterOf, tokenOf } from '../options.ts';
import { DC, text } from '../parameters.ts';
import { onBehalfOf } from './own-sidecar-notes.ts';

const WHICH = { ...DC, node: text('The host.'), service: text('The name that it may use.') };

const permitJson = object<{ readonly Policy: string }>({ Policy: str });

export const HOST_PERMIT_ROUTES = routesOf({
  'PUT /v1/operator/permits': {
    says: 'Lets a host expose a service, and call as that service.',
    parameters: { ...WHICH, allow: text('Services that may call it, with commas between them.') },
    rpc: HOST_PERMIT,
    reply: permitJson,
    async handler(http, context) {
      const Use = useIn(http, context);
      const Allow = http.query.get('allow').split(',').filter(Boolean);
      const violation = callersViolation(Allow);
      if (violation !== undefined) throw badRequest(violation);
      const known = await context.rpc.call(CATALOG_LIST_DATACENTERS, DCSpecificRequest.zero());
      if (Use.Datacenter !== context.agent.own.datacenter && !known?.includes(Use.Datacenter)) {
        throw badRequest(`there is no datacenter ${Use.Datacenter}`);
      }
      const request = PermitRequest.of({ Use, Allow, Token: tokenOf(http, context.agent) });
      const made = await context.rpc.call(HOST_PERMIT, request, http.signal).catch(withStatus);
      return jsonAnswer(permitJson.text(made));
    },
  },
  'DELETE /v1/operator/permits': {
    says: 'Deletes the permit of a host with its token, and with the last permit the intentions of `allow`. Says whether there was anything to delete. After a failure, a repetition does the rest.',
    parameters: WHICH,
    rpc: HOST_REVOKE,
    reply: bool,
    async handler(http, context) {
      const Token = tokenOf(http, context.agent);
      const request = PermitRequest.of({ Use: useIn(http, context), Token });
      const existed = await context.rpc.call(HOST_REVOKE, request, http.signal).catch(withStatus);
      const host = onBehalfOf(http, context);
      // An earlier request may have failed after it had deleted the permit.
      if (!existed && !(await hasLostPermit(host, Token, request.Use)))
        return jsonAnswer(bool.text(false));
      const caller = {
        token: Token,
        ...(context.acls && { may: await context.acls.resolve(Token) }),
      };
      const { Ended, Stay, IsUnfinished } = await endOwnedCallers(host, caller, request.Use, {
        sidecar: '',
        agent: context.acls?.tokens.secret('agent') ?? '',
      });
      if (IsUnfinished) throw new HttpError(500, CALLERS_MAY_STAY + Stay);
      return jsonAnswer(bool.text(existed || Ended.length > 0));
    },
  },
});

function useIn(http: HttpRequest, { agent }: HttpContext): HostUse {
  const [Node, Service] = [http.query.get('node'), http.query.get('service')];
  const violation = /^[\w.-]{1,128}$/.test(Node)
    ? ownNameViolation(Service)
    : `${JSON.stringify(Node)} is no name of a node`;
  if (violation !== undefined) throw badRequest(violation);
  return { Datacenter: datacenterOf(http, agent).toLowerCase(), Node, Service };
}

export function withStatus(error: unknown): never {
  const text = textOf(error);
  if (text.includes(OTHER_INTENTION)) throw new HttpError(409, text);
  if (!text.includes(unknownMethodText('HostAccess'))) throw error;
  throw new HttpError(
    501,
    'A server on the way to the primary runs Consul, which has no permits. ' +
      'Upgrade it, or name a token without acl:write that has agent:write and the identity of the service.',
  );
}
