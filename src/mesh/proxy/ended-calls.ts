/** Tells the servers how many calls a sidecar has ended, so that the command of a withdrawal can say so. */

import type { AgentHttp } from '../../wire/http/agent-client.ts';

/**
 * Returns the function that reports a count. Counts that come while a report is under way share the next
 * one. A failure is not logged: the sidecar has logged the calls, and only a number is lost.
 */
export function createEndedCallsReport(agent: Pick<AgentHttp, 'send'>) {
  let waiting = 0;
  let isSending = false;
  return async (service: string, count: number): Promise<void> => {
    waiting += count;
    if (isSending) return;
    isSending = true;
    while (waiting > 0) {
      const values = { service, count: `${waiting}` };
      waiting = 0;
      await agent.send('PUT /v1/internal/connect/ended/{service}', values).catch(() => {});
    }
    isSending = false;
  };
}
