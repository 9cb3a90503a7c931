/** Access control of an agent, as its API uses it. */

import type { AgentTokens } from '../../acl/agent-tokens.ts';
import type { Authorizer } from '../../acl/authorizer.ts';

export interface HttpAcls {
  /** The rights of a token, including the agent's recovery token. Rejects for an unknown one. */
  resolve(secret: string): Authorizer | Promise<Authorizer>;
  readonly tokens: AgentTokens;
  /** Whether connections that match no intention are allowed. */
  readonly defaultPolicy: 'allow' | 'deny';
}
