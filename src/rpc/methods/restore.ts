/** `Restore.Ask`: from a host that restores a lost datacenter, before it starts. */

import { PresentFederation, RestoreQuestion } from '../../model/federation/restore.ts';
import { phrase } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

/** The caller's certificate must be that of a server of the lost datacenter. */
export const RESTORE_ASK: RpcMethod<RestoreQuestion, PresentFederation> = {
  name: 'Restore.Ask',
  request: RestoreQuestion,
  reply: PresentFederation,
  effect: {
    does: 'read secrets',
    object: ({ Lost }) => phrase('the secrets of the federation, for', Lost),
  },
  sinceProtocol: 1,
  needs: NOTHING,
  routing: { to: 'here', access: 'read' },
};
