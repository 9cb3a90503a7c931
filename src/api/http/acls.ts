/** Access control of an agent, as its API uses it. */

import type { AgentTokens } from '../../acl/agent-tokens.ts';
import type { Authorizer } from '../../acl/authorizer.ts';
import type { Need } from '../../acl/token-cache.ts';
import type { ACLToken } from '../../model/acl/acl.ts';

export interface HttpAcls {
  /** The rights of a token, including the agent's recovery token. Rejects for an unknown one. */
  resolve(secret: string, need?: Need): Authorizer | Promise<Authorizer>;
  /** For the text of a refusal; `''` if the accessor ID is not at hand. */
  accessorOf?(secret: string): string | Promise<string>;
  /** For the audit stream; `null` if the token is unknown. May reject. */
  tokenOf?(secret: string): ACLToken | null | Promise<ACLToken | null>;
  /** Whether a token has turns of its own in the fair queue. Absent: none has. */
  readonly hasOwnTurns?: (secret: string) => boolean;
  readonly tokens: AgentTokens;
  /** Whether connections that match no intention are allowed. */
  readonly defaultPolicy: 'allow' | 'deny';
}
