/** Reports what a withdrawal has done: the open calls that it has ended, and the places that lack it. */

import { isRefusal } from '../../acl/errors.ts';
import { describeUnchecked } from '../../base/look.ts';
import { counted } from '../../base/text/counted.ts';
import { listNames } from '../../base/text/name-list.ts';
import { printable } from '../../base/text/printable.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { WithdrawalEffect } from '../../model/withdrawals/effect.ts';
import type { AgentApi } from '../agent-api.ts';
import { type Look, look } from '../look.ts';

/** The servers wait for places that are slow, twice. */
const ANSWER_MS = 20 * SECOND_MS;

const PATH = '/v1/internal/withdrawal-effect';

/**
 * Call it before the withdrawal, and the function that it returns afterwards. That resolves with the lines
 * for standard error. There are none with an agent or servers of Consul, or for a token that may not know
 * of all services.
 */
export async function watchWithdrawal(api: Pick<AgentApi, 'ask'>): Promise<() => Promise<string>> {
  const before = await look<{ readonly Since?: number }>(api, PATH, { query: { dc: undefined } });
  return async () => {
    if ('unknown' in before) return describeEffect(before);
    const since = before.found?.Since;
    if (since === undefined) return '';
    const asked = { query: { since: `${since}` }, body: '', timeoutMs: ANSWER_MS };
    return describeEffect(await look<WithdrawalEffect>(api, PATH, asked));
  };
}

function describeEffect(seen: Look<WithdrawalEffect>): string {
  if ('unknown' in seen) {
    if (isRefusal(seen.unknown)) return '';
    return `${describeUnchecked('which open calls this has ended', seen.unknown)}\n`;
  }
  const { EndedCalls = 0, Unheard = [], Uncounted = [] } = seen.found ?? {};
  const [has, it] = Unheard.length === 1 ? ['has', 'it'] : ['have', 'them'];
  const lines = [
    EndedCalls > 0 && `Ended ${counted(EndedCalls, 'open call')}.`,
    Uncounted.length > 0 &&
      `Calls that this has ended in ${listNames(Uncounted)} are not counted, since the token is local.`,
    Unheard.length > 0 &&
      `${listNames(Unheard)} ${has} not confirmed this yet. The former rights hold there until the change reaches ${it}.`,
  ];
  return lines.map((line) => (line ? `${printable(line)}\n` : '')).join('');
}
