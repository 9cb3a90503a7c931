/** Rules of legacy tokens, created before Consul 1.4. */

import { translateRules } from '../../../acl/translate.ts';
import { type AgentApi, attempt } from '../../agent-api.ts';
import { CommandError } from '../../command.ts';
import { readRow, TOKENS, textIn, wholeId } from './objects.ts';

/** Returns the rules of a legacy token, translated to the current policy language. */
export async function legacyRules(
  api: AgentApi,
  given: string,
  by: 'accessor' | 'secret',
): Promise<string> {
  const row = await attempt('Error reading token', async () =>
    by === 'secret'
      ? readRow(api, '/v1/acl/token/self', { token: given })
      : readRow(api, `/v1/acl/token/${encodeURIComponent(await wholeId(api, TOKENS, given))}`),
  );
  const rules = textIn(row, 'Rules');
  if (rules === '') throw new CommandError('Token is not a legacy token with rules');
  return translateRules(rules);
}
