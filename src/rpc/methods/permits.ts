/** `HostAccess.…`: the permits of hosts, and their tokens. */

import {
  DisownRequest,
  ExposeRequest,
  HostToken,
  HostTokenRequest,
  HostUse,
  KeepersRequest,
  PermitRequest,
} from '../../model/acl/host-access.ts';
import { bool, list, str, type TypeOf } from '../../wire/msgpack/schema.ts';
import { type Command, phrase, ROUTINE_READ } from '../effect.ts';
import type { RpcMethod } from '../method.ts';

const permitOf = ({ Node, Service }: HostUse): string => `${Service || 'DNS'} on ${Node}`;

function permitCommand({ Node, Service }: HostUse, flag: string | false): Command {
  return { Name: 'permit', words: [flag, Node, Service], Node, Service, scope: 'service' };
}

/** Also writes intentions, as its caller could with a token that it creates. */
export const HOST_PERMIT: RpcMethod<PermitRequest, HostToken> = {
  name: 'HostAccess.Permit',
  request: PermitRequest,
  reply: HostToken,
  effect: {
    does: 'change',
    object: ({ Use, Allow }) => phrase(permitOf(Use), Allow.length > 0 && `for ${Allow.join(' ')}`),
    // A host's own requests for its tokens are no command.
    command: ({ Use, Allow, Renews }) =>
      Renews || Use.Service === ''
        ? undefined
        : permitCommand(Use, Allow.length > 0 && `-allow=${Allow.join()}`),
  },
  sinceProtocol: 1,
  needs: { rights: () => [['acl:write']] },
  routing: { to: 'primary', access: 'write' },
};

export const HOST_EXPOSE: RpcMethod<TypeOf<typeof ExposeRequest>, HostToken> = {
  ...HOST_PERMIT,
  name: 'HostAccess.Expose',
  request: ExposeRequest,
  sinceProtocol: 2,
};

/** Deletes the intentions that only these owners have granted, and replies with their callers. */
export const HOST_DISOWN: RpcMethod<TypeOf<typeof DisownRequest>, readonly string[]> = {
  name: 'HostAccess.Disown',
  request: DisownRequest,
  reply: list(str),
  effect: { does: 'change', object: ({ Use }) => `the callers of ${permitOf(Use)}` },
  sinceProtocol: 2,
  needs: { rights: () => [['acl:write']] },
  routing: { to: 'primary', access: 'write' },
};

/** The other hosts that may serve a name: the instances that have not lost their permit, then all with a permit. */
export const HOST_KEEPERS: RpcMethod<TypeOf<typeof KeepersRequest>, readonly HostUse[]> = {
  name: 'HostAccess.Keepers',
  request: KeepersRequest,
  reply: list(HostUse),
  effect: ROUTINE_READ,
  sinceProtocol: 2,
  needs: { rights: () => [['acl:read']] },
  routing: { to: 'primary', access: 'read' },
};

/** Replies whether there was a permit. */
export const HOST_REVOKE: RpcMethod<PermitRequest, boolean> = {
  ...HOST_PERMIT,
  name: 'HostAccess.Revoke',
  reply: bool,
  effect: {
    does: 'change',
    object: ({ Use }) => permitOf(Use),
    command: ({ Use }, existed) => (existed === false ? undefined : permitCommand(Use, '-remove')),
  },
  needs: { rights: () => [['acl:write']] },
};

/** The endpoint also requires the identity of the node: a rule for many nodes is not enough. */
export const HOST_TOKEN: RpcMethod<HostTokenRequest, HostToken> = {
  name: 'HostAccess.Token',
  request: HostTokenRequest,
  reply: HostToken,
  // The first call for DNS makes the permit.
  effect: { does: 'change', object: ({ Use }) => `the token for ${permitOf(Use)}` },
  sinceProtocol: 1,
  needs: { rights: ({ Use }) => [['node:write', Use.Node]] },
};
