/** The ACL objects that exist in every datacenter with ACLs. */

import { ACLPolicy, ACLToken } from '../model/acl/acl.ts';
import { policyHash, tokenHash } from '../model/acl/hash.ts';
import { type GoTime, ZERO_TIME } from '../wire/msgpack/time.ts';

/** IDs with this prefix are reserved for built-in objects. */
export const RESERVED_PREFIX = '00000000-0000-0000-0000-0000000000';
export const GLOBAL_MANAGEMENT_ID = `${RESERVED_PREFIX}01`;
export const ANONYMOUS_ACCESSOR = `${RESERVED_PREFIX}02`;
/** The secret of the token that applies to requests without one. */
export const ANONYMOUS_SECRET = 'anonymous';
/** Replaces the secret of a token if the caller may not see it. */
export const HIDDEN_SECRET = '<hidden>';

const blockOf =
  (level: 'read' | 'write') =>
  (resource: string, more = ''): string =>
    `${resource}_prefix "" {\n\tpolicy = "${level}"${more}\n}`;
const block = blockOf('write');
const readBlock = blockOf('read');

/** Identical to Consul's text: servers of other versions reject a different policy with this ID. */
const GLOBAL_MANAGEMENT_RULES = `
acl = "write"
${block('agent')}
${block('event')}
${block('key')}
keyring = "write"
${block('node')}
operator = "write"
${block('query')}
${block('service', '\n\tintentions = "write"')}
${block('session')}`;

export const GLOBAL_MANAGEMENT: ACLPolicy = hashed(
  ACLPolicy.of({
    ID: GLOBAL_MANAGEMENT_ID,
    Name: 'global-management',
    Description: 'Builtin Policy that grants unlimited access',
    Rules: GLOBAL_MANAGEMENT_RULES,
  }),
);

const GLOBAL_READ_ONLY: ACLPolicy = hashed(
  ACLPolicy.of({
    ID: `${RESERVED_PREFIX}02`,
    Name: 'builtin/global-read-only',
    Description: 'A built-in policy that grants read-only access to all Consul features',
    Rules: `
acl = "read"
${readBlock('agent')}
${readBlock('event')}
${readBlock('key')}
keyring = "read"
${readBlock('node')}
operator = "read"
mesh = "read"
peering = "read"
${readBlock('query')}
${readBlock('service', '\n\tintentions = "read"')}
${readBlock('session')}`,
  }),
);

/** The built-in policies can be renamed, but neither deleted nor given other rules. */
export const BUILTIN_POLICIES: readonly ACLPolicy[] = [GLOBAL_MANAGEMENT, GLOBAL_READ_ONLY];

function hashed(policy: ACLPolicy): ACLPolicy {
  return { ...policy, Hash: policyHash(policy) };
}

export function anonymousToken(createTime: GoTime): ACLToken {
  const token = ACLToken.of({
    AccessorID: ANONYMOUS_ACCESSOR,
    SecretID: ANONYMOUS_SECRET,
    Description: 'Anonymous Token',
    CreateTime: createTime,
  });
  return { ...token, Hash: tokenHash(token) };
}

/** A token that may do everything. */
export function managementToken(options: {
  readonly accessor: string;
  readonly secret: string;
  readonly description: string;
  readonly createTime?: GoTime;
}): ACLToken {
  const token = ACLToken.of({
    AccessorID: options.accessor,
    SecretID: options.secret,
    Description: options.description,
    Policies: [{ ID: GLOBAL_MANAGEMENT_ID, Name: '' }],
    CreateTime: options.createTime ?? ZERO_TIME,
    // Clients and servers before Consul 1.11 recognise such tokens by this type.
    Type: 'management',
  });
  return { ...token, Hash: tokenHash(token) };
}
