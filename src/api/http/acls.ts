/** Access control of an agent, as its API uses it. */

import type { AgentTokens } from '../../acl/agent-tokens.ts';
import type { Authorizer } from '../../acl/authorizer.ts';

export interface HttpAcls {
  /** The rights of a token, including the agent's recovery token. Rejects for an unknown one. */
  resolve(secret: string): Authorizer | Promise<Authorizer>;
  /** For the text of a refusal; `''` if the accessor ID is not at hand. */
  accessorOf?(secret: string): string | Promise<string>;
  readonly tokens: AgentTokens;
  /** Whether connections that match no intention are allowed. */
  readonly defaultPolicy: 'allow' | 'deny';
}
