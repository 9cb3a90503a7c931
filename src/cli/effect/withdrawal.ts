/** Reports what a withdrawal has done: the open calls that it has ended, and the places that lack it. */

import { isRefusal } from '../../acl/errors.ts';
import { describeUnchecked } from '../../base/look.ts';
import { counted } from '../../base/text/counted.ts';
import { listNames } from '../../base/text/name-list.ts';
import { printable } from '../../base/text/printable.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { WithdrawalEffect } from '../../model/withdrawals/effect.ts';
import type { AgentApi } from '../agent-api.ts';
import { look } from '../look.ts';

/** The servers wait for places that are slow, twice. */
const ANSWER_MS = 20 * SECOND_MS;

/**
 * Resolves with the lines for standard error. There are none with an agent or servers of Consul, or for a
 * token that may not know of all services.
 */
export async function describeWithdrawal(api: Pick<AgentApi, 'ask'>): Promise<string> {
  const asked = { body: '', timeoutMs: ANSWER_MS };
  const seen = await look<WithdrawalEffect>(api, '/v1/internal/withdrawal-effect', asked);
  if ('unknown' in seen) {
    if (isRefusal(seen.unknown)) return '';
    return `${describeUnchecked('which open calls this has ended', seen.unknown)}\n`;
  }
  const { EndedCalls = 0, Unheard = [] } = seen.found ?? {};
  const [has, it] = Unheard.length === 1 ? ['has', 'it'] : ['have', 'them'];
  const lines = [
    EndedCalls > 0 && `Ended ${counted(EndedCalls, 'open call')}.`,
    Unheard.length > 0 &&
      `${listNames(Unheard)} ${has} not confirmed this yet. The former rights hold there until the change reaches ${it}.`,
  ];
  return lines.map((line) => (line ? `${printable(line)}\n` : '')).join('');
}
