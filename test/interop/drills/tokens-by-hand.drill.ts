// A client agent that was set up by hand loses its token. The status names it, and the two commands
// of the remedy mend it.

import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ShownStatus } from '../../../src/cli/federation-status-text.ts';
import { CLIENT, ProcessLab } from '../fault-lab.ts';

const lab = new ProcessLab({ servers: 1, gateways: 1 });
beforeAll(() => lab.build(), 300_000);
afterAll(() => lab.close());

async function remedies(): Promise<readonly string[]> {
  const { Warnings = [] } = JSON.parse(
    await lab.must('east', '/v1/federation/status'),
  ) as ShownStatus;
  return Warnings.flatMap(({ Fault }) => (Fault?.ID === 'token.agent' ? [Fault.Remedy] : []));
}

test('a client agent whose token no longer exists', async () => {
  await lab.startServer('west', CLIENT);
  const body = { Token: '00000000-0000-4000-8000-00000000dead' };
  await lab.must('west', '/v1/agent/token/agent', { method: 'PUT', body, server: CLIENT });
  await lab.until('the warning', async () => (await remedies()).length > 0);
  const [remedy = ''] = await remedies();
  const unused = async () => '';
  const created = await lab.follow({ remedy, command: 'acl token create', site: 'west' }, unused);
  const values = { SECRET_ID: /SecretID: +(\S+)/.exec(created)?.[1] ?? '' };
  const command = 'acl set-agent-token';
  await lab.follow({ remedy, command, site: 'west', server: CLIENT, values }, unused);
  await lab.until('its end', async () => (await remedies()).length === 0);
  expect(await lab.must('west', '/v1/catalog/nodes')).toContain(`west-${CLIENT}`);
});
