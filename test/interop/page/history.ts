// The view History.

import { expect, it } from 'vitest';
import { flawsOf, WAIT } from './browser.ts';
import type { PageLab } from './lab.ts';

export function historyTests(lab: PageLab): void {
  it('shows a command as one line, which opens to its writes', async () => {
    for (const key of ['a', 'b']) await lab.api('PUT', `/v1/kv/folded/${key}`, 'kept');
    await lab.api('DELETE', '/v1/kv/folded/?recurse');
    const { Entries } = JSON.parse(
      await lab.api('GET', '/v1/history?dc=dc1&name=folded/a&limit=1'),
    );
    const [id] = Entries[0].ID.split('.');
    await lab.api('PUT', `/v1/history/undo?id=${id}`);
    await expect
      .poll(() => lab.api('GET', '/v1/history?dc=dc1&kind=command'), WAIT)
      .toContain(`history undo ${id}`);

    const page = await lab.open('history?dc=dc1&kind=key,command');
    const command = page.getByRole('listitem').filter({ hasText: `command history undo ${id}` });
    const summary = command.getByRole('button', { name: 'changed 2 keys' });
    await summary.waitFor();
    const created = page.getByRole('button', { name: /^key folded\/a: created/ });
    expect(await created.count()).toBe(1);
    await summary.click();
    await command.getByRole('button', { name: 'Undo: key folded/a: created' }).waitFor();
    expect(await created.count()).toBe(2);
    expect(await flawsOf(page, 'history-command')).toEqual([]);
    await lab.api('DELETE', '/v1/kv/folded/?recurse');
  });
}
