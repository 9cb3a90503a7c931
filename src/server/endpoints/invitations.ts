/**
 * Serves the `Invitation.…` methods, which create, list, revoke and redeem invitations, and renew
 * the certificates of client agents. Changes go to the actor `member-record`.
 */

import { signAgent } from '../../federation/joining/authority.ts';
import { passesFor } from '../../federation/members/passes.ts';
import { memberIn } from '../../federation/members/records.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/invitation.ts';
import { readRequest } from '../../wire/tls/pki/request.ts';
import type { JoinDeps } from '../joining/host.ts';
import { hostOf } from '../joining/host.ts';
import type { ChangesMembers } from '../members/changes.ts';
import { renewalRefusal } from '../members/renewal.ts';

export function invitationEndpoints({ changeMembers }: ChangesMembers): readonly ServedMethod[] {
  return [
    serve(method.INVITE_DATACENTER, (request) =>
      changeMembers('invite', { kind: 'datacenter', request }),
    ),
    serve(method.INVITE_SITE, (request) => changeMembers('invite', { kind: 'site', request })),
    serve(method.INVITE_NODE, (request) => {
      const { Kind: kind } = request;
      if (kind === 'server' || kind === 'client') return changeMembers('invite', { kind, request });
      throw new RpcError(
        `Kind must be datacenter, site, server or client, got ${JSON.stringify(kind)}`,
      );
    }),
    serve(method.INVITATION_LIST, () => changeMembers('list-invitations', {})),
    serve(method.INVITATION_REVOKE, ({ ID }) => changeMembers('revoke-invitation', { id: ID })),
    serve(method.INVITATION_REDEEM, (request) => changeMembers('redeem-invitation', request)),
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
