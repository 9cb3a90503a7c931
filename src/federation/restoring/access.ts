/** The ACL objects that a restore takes from the present, and not from its backup. */

import { GLOBAL_MANAGEMENT_ID } from '../../acl/builtin.ts';
import type { ACLPolicy, ACLToken } from '../../model/acl.ts';
import { datacenterOfToken } from '../joining/access.ts';

export function isManagedPolicy({ Name }: ACLPolicy): boolean {
  return /^(agent-ca|federation)-/.test(Name);
}

export function hasAllRights({ Policies }: ACLToken): boolean {
  return (Policies ?? []).some(({ ID }) => ID === GLOBAL_MANAGEMENT_ID);
}

export function isManagedToken(token: ACLToken): boolean {
  return !token.Local && (datacenterOfToken(token) !== undefined || hasAllRights(token));
}
