/**
 * Tokens in the form of the API before Consul 1.4: a token contains its rules, and its secret is
 * its only ID. They are stored like all other tokens.
 */

import { slice, str, struct, type TypeOf } from '../../wire/msgpack/schema.ts';
import { QueryMeta, QueryOptions, RaftIndex, WriteRequest } from '../blocks.ts';
import { fileText, limitedIf, longText, shortText, storedRecord } from '../limits/limits.ts';

export const LegacyACL = storedRecord('ACL', {
  ID: shortText,
  Name: longText,
  /** `client`, or `management` for a token that may do everything. */
  Type: shortText,
  Rules: fileText,
  ...RaftIndex.fields,
});
export type LegacyACL = TypeOf<typeof LegacyACL>;

export const LegacyACLRequest = limitedIf(
  struct({
    Datacenter: str,
    /** `set` or `delete` */
    Op: str,
    ACL: LegacyACL,
    ...WriteRequest.fields,
  }),
  ({ Op }) => Op !== 'delete',
);
export type LegacyACLRequest = TypeOf<typeof LegacyACLRequest>;

/** `ACL` is the secret of the token. */
export const LegacyACLGetRequest = struct({ Datacenter: str, ACL: str, ...QueryOptions.fields });
export type LegacyACLGetRequest = TypeOf<typeof LegacyACLGetRequest>;

export const LegacyACLs = struct({ ACLs: slice(LegacyACL), ...QueryMeta.fields });
export type LegacyACLs = TypeOf<typeof LegacyACLs>;
