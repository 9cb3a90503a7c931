/** `Invitation.…` on a server. */

import { signAgent } from '../../federation/joining/authority.ts';
import { passesFor } from '../../federation/members/passes.ts';
import { memberIn } from '../../federation/members/records.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/invitation.ts';
import { readRequest } from '../../wire/tls/pki/request.ts';
import type { JoinDeps } from '../joining/host.ts';
import { hostOf } from '../joining/host.ts';
import { invite, revoke } from '../joining/inviting.ts';
import { judged } from '../joining/maker.ts';
import { statusOf, storedInvitations } from '../joining/records.ts';
import { redeemInvitation } from '../joining/redeeming.ts';
import { renewalRefusal } from '../members/renewal.ts';
import { inMembersTurn } from '../members/turn.ts';
import { readable } from './read.ts';

export function invitationEndpoints(deps: JoinDeps): readonly ServedMethod[] {
  /** One change at a time, on a store that is current: an invitation must work only once. */
  const inTurn = <T>(change: () => Promise<T>): Promise<T> =>
    inMembersTurn(deps.store, async () => {
      await readable(deps, { AllowStale: false, RequireConsistent: true });
      return change();
    });
  return [
    serve(method.INVITE_DATACENTER, (request) =>
      inTurn(() => invite(hostOf(deps), 'datacenter', request)),
    ),
    serve(method.INVITE_NODE, (request) => {
      const { Kind } = request;
      if (Kind === 'server' || Kind === 'client')
        return inTurn(() => invite(hostOf(deps), Kind, request));
      throw new RpcError(`Kind must be datacenter, server or client, got ${JSON.stringify(Kind)}`);
    }),
    serve(method.INVITATION_LIST, () =>
      inTurn(() =>
        Promise.all(
          storedInvitations(deps.store.view()).map(async (one) =>
            statusOf(await judged(deps, one), deps.clock.now()),
          ),
        ),
      ),
    ),
    serve(method.INVITATION_REVOKE, ({ ID }) => inTurn(() => revoke(deps, ID))),
    serve(method.INVITATION_REDEEM, (request) =>
      inTurn(() => redeemInvitation(hostOf(deps), request)),
    ),
  ];
}

export function renewalEndpoint(deps: JoinDeps): ServedMethod {
  return serve(method.INVITATION_RENEW, ({ Node: node, CSR }) => {
    const host = hostOf(deps);
    const { datacenter, random, clock } = deps;
    const view = deps.store.view();
    const { spki } = readRequest(CSR);
    const refusal = renewalRefusal(view, datacenter, node, spki, deps.lanMembers?.() ?? []);
    if (refusal !== undefined) throw new RpcError(refusal);
    const passes = memberIn(view, node) === undefined ? [] : passesFor(view, spki);
    const subject = { role: 'client', datacenter, node, spki, passes } as const;
    const { certificateLifeMs } = host.node.record;
    return signAgent(subject, certificateLifeMs, host.authority, { random, nowMs: clock.now() });
  });
}
