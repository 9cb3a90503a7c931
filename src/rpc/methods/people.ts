/** `People.…`: the sessions of people, their certificates, and the invitations of guests. Not part of Consul. */

import { ACLToken } from '../../model/acl/acl.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import { Callables } from '../../model/catalog/callable.ts';
import * as people from '../../model/people/rpc.ts';
import { bool } from '../../wire/msgpack/schema.ts';
import { ONLY_READS, ROUTINE_READ } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

/** The endpoint requires that the token is a session. */
export const PEOPLE_SESSION: RpcMethod<DCSpecificRequest, people.IndexedOwnSession> = {
  name: 'People.Session',
  request: DCSpecificRequest,
  reply: people.IndexedOwnSession,
  effect: ROUTINE_READ,
  sinceProtocol: 2,
  needs: { rights: () => [] },
};

/** The endpoint requires that the token is a session. */
export const PEOPLE_SIGN: RpcMethod<people.PersonSignRequest, people.PersonCertificate> = {
  name: 'People.Sign',
  request: people.PersonSignRequest,
  reply: people.PersonCertificate,
  effect: { does: 'change', object: () => 'the certificate of a person', isRoutine: true },
  sinceProtocol: 2,
  needs: { rights: () => [] },
};

/** The endpoint requires that the token is a session. */
export const PEOPLE_CALLABLE: RpcMethod<people.PersonCallableRequest, Callables> = {
  name: 'People.Callable',
  request: people.PersonCallableRequest,
  reply: Callables,
  effect: ROUTINE_READ,
  sinceProtocol: 2,
  needs: { rights: () => [] },
};

export const PEOPLE_LIST: RpcMethod<DCSpecificRequest, people.IndexedPeople> = {
  name: 'People.List',
  request: DCSpecificRequest,
  reply: people.IndexedPeople,
  effect: ONLY_READS,
  sinceProtocol: 2,
  needs: { rights: () => [['acl:read']] },
};

export const PEOPLE_INVITE: RpcMethod<people.InviteGuestRequest, people.GuestInvitation> = {
  name: 'People.Invite',
  request: people.InviteGuestRequest,
  reply: people.GuestInvitation,
  effect: {
    does: 'change',
    object: ({ Guest }) => Guest.Name,
    command: ({ Guest }) => ({ Name: 'people invite', words: [Guest.Name] }),
  },
  sinceProtocol: 2,
  needs: { rights: () => [['acl:write']] },
};

/** Exchanges the secret of an invitation for a session, once. */
export const PEOPLE_REDEEM: RpcMethod<people.RedeemGuestRequest, ACLToken> = {
  name: 'People.Redeem',
  request: people.RedeemGuestRequest,
  reply: ACLToken,
  effect: {
    does: 'change',
    object: (_, token) => token?.Person?.Name ?? 'the invitation of a guest',
    loggedInAs: (token) => token,
  },
  sinceProtocol: 2,
  needs: NOTHING,
};

export const PEOPLE_REMOVE: RpcMethod<people.RemovePersonRequest, people.RemovedPerson> = {
  name: 'People.Remove',
  request: people.RemovePersonRequest,
  reply: people.RemovedPerson,
  effect: {
    does: 'change',
    object: ({ Name }) => Name,
    command: ({ Name }, reply) =>
      reply?.Callers.length === 0 ? undefined : { Name: 'people remove', words: [Name] },
  },
  sinceProtocol: 2,
  needs: { rights: () => [['acl:write']] },
};

/** Whether `People.Remove` would find anybody. A leader asks it for a caller whose token is local. */
export const PEOPLE_PRESENT: RpcMethod<people.RemovePersonRequest, boolean> = {
  name: 'People.Present',
  request: people.RemovePersonRequest,
  reply: bool,
  effect: ROUTINE_READ,
  sinceProtocol: 2,
  needs: { rights: () => [['acl:read']] },
  routing: { to: 'leader', access: 'read' },
};
