/** `/v1/people`: who is logged in, a person's own session and certificate, and guests. */

import { DCSpecificRequest } from '../../../model/blocks.ts';
import { Callables } from '../../../model/catalog/callable.ts';
import { object, str } from '../../../model/json/input.ts';
import { list } from '../../../model/json/output.ts';
import { inputOf } from '../../../model/json/record-input.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import * as people from '../../../model/people/rpc.ts';
import * as method from '../../../rpc/methods/people.ts';
import { tokenJson } from '../json/acl.ts';
import { routesOf } from '../operation.ts';
import { text } from '../parameters.ts';
import { call, given, read } from '../plain-operations.ts';
import { requireAcls } from './acl-common.ts';

const { NodeMetaFilters, Source } = DCSpecificRequest.zero();
const NO_FILTERS = { NodeMetaFilters, Source };

export const PEOPLE_ROUTES = routesOf(
  {
    'GET /v1/people': read({
      says: 'Lists the people who are logged in, and the guests who are invited.',
      rpc: method.PEOPLE_LIST,
      fields: () => NO_FILTERS,
      reply: list(jsonOf(people.ListedPerson)),
      shows: ({ People }) => People,
    }),
    'DELETE /v1/people': call({
      says: 'Ends the sessions and invitations of a person, and so their calls.',
      parameters: { name: text('The person or guest.') },
      rpc: method.PEOPLE_REMOVE,
      fields: ({ http }) => ({ Name: given(http.query.get('name'), 'name') }),
      reply: jsonOf(people.RemovedPerson),
    }),
    'GET /v1/people/session': read({
      says: 'Shows the session whose token makes the request.',
      rpc: method.PEOPLE_SESSION,
      fields: () => NO_FILTERS,
      reply: jsonOf(people.OwnSession),
      shows: ({ Session }) => Session,
    }),
    'GET /v1/people/callable': call({
      says: 'Lists the services of all places that the person whose token makes the request may call.',
      parameters: {
        service: text('Only the service of this name.'),
        in: text('Only those of this datacenter or site.'),
      },
      rpc: method.PEOPLE_CALLABLE,
      fields: ({ http: { query } }) => ({
        Service: query.get('service'),
        Place: query.get('in'),
        AllowStale: true,
      }),
      reply: jsonOf(Callables),
    }),
    'POST /v1/people/certificate': call({
      says: 'Signs a certificate for the session whose token makes the request.',
      rpc: method.PEOPLE_SIGN,
      body: object({ CSR: str }, { name: 'PersonSignRequest', unknown: 'refuse' }),
      fields: ({ body }) => body,
      reply: jsonOf(people.PersonCertificate),
    }),
    'POST /v1/people/invite': call({
      says: 'Invites a guest, and answers with a secret that works once.',
      rpc: method.PEOPLE_INVITE,
      body: inputOf(people.Guest),
      fields: ({ body }) => ({
        Guest: people.Guest.of({
          ...body,
          Groups: body.Groups ?? [],
          Reads: body.Reads ?? [],
          Sites: body.Sites ?? [],
          Devices: body.Devices ?? [],
        }),
      }),
      reply: jsonOf(people.GuestInvitation),
    }),
    'POST /v1/people/redeem': call({
      says: "Exchanges the secret of an invitation for the token of the guest's session.",
      rpc: method.PEOPLE_REDEEM,
      body: object({ Secret: str }, { name: 'RedeemGuestRequest', unknown: 'refuse' }),
      fields: ({ body }) => body,
      reply: tokenJson,
    }),
  },
  { check: requireAcls },
);
