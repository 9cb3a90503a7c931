/** `ACL.Apply`, `ACL.Get` and `ACL.List`: tokens by the API before Consul 1.4. */

import { LegacyACLGetRequest, LegacyACLRequest, LegacyACLs } from '../../model/acl/legacy.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import { str } from '../../wire/msgpack/schema.ts';
import { ONLY_READS, phrase } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { type Needs, NOTHING } from '../needs.ts';

/** The list contains secrets, so reading it needs the same right as writing. */
const WRITES: Needs<unknown, never> = { rights: () => [['acl:write']] };

/** Returns the secret of the token that was set, or `''`. */
export const ACL_APPLY: RpcMethod<LegacyACLRequest, string> = {
  name: 'ACL.Apply',
  request: LegacyACLRequest,
  reply: str,
  effect: {
    does: 'change',
    object: ({ ACL }) => phrase('token', ACL.Name),
    op: ({ Op }) => Op,
  },
  needs: WRITES,
  routing: { to: 'primary', access: 'write' },
};

/** The secret of a token is enough to read that token. */
export const ACL_GET: RpcMethod<LegacyACLGetRequest, LegacyACLs> = {
  name: 'ACL.Get',
  request: LegacyACLGetRequest,
  reply: LegacyACLs,
  effect: ONLY_READS,
  needs: NOTHING,
  routing: { to: 'primary' },
};

export const ACL_LIST: RpcMethod<DCSpecificRequest, LegacyACLs> = {
  name: 'ACL.List',
  request: DCSpecificRequest,
  reply: LegacyACLs,
  effect: { does: 'read secrets', object: () => 'all tokens' },
  needs: WRITES,
  routing: { to: 'primary' },
};
