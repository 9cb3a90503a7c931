/** Goal: `-if-exists` does not take a replica that lags behind for proof that an ACL object is gone. */

import { describe, expect, it } from 'vitest';
import type { CommandClient } from '../../src/cli/command.ts';
import { aclCommands } from '../../src/cli/commands/acl/index.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { createMemoryDisk } from '../../src/world/memory-disk.ts';
import { createMemoryTerminal } from '../support/agents/terminal.ts';

const ID = '3c7a10d2-0000-4000-8000-000000000001';
const OBJECT = { ID, AccessorID: ID, Name: 'late' };

type Primary = 'has it' | 'lacks it' | 'is cut off';

/** Runs the removal in a secondary whose replica is empty. */
async function remove(line: string, primary: Primary) {
  const deleted: string[] = [];
  const reply = (method: string, { pathname, searchParams }: URL): [number, unknown] => {
    if (pathname.endsWith('/replication')) return [200, { SourceDatacenter: 'east' }];
    const isList = pathname.endsWith('s');
    const isForwarded = method === 'DELETE' || searchParams.get('dc') === 'east';
    if (isForwarded && primary === 'is cut off') return [500, 'No path to datacenter'];
    if (!isForwarded || primary === 'lacks it') return isList ? [200, []] : [404, 'not found'];
    if (method === 'DELETE') deleted.push(pathname);
    return [200, isList ? [OBJECT] : OBJECT];
  };
  const unused = () => Promise.reject(new Error('A removal streams nothing.'));
  const client: CommandClient = {
    request: async ({ method, path }) => {
      const [status, body] = reply(method, new URL(path, 'http://agent'));
      return { status, headers: {}, body: Buffer.from(JSON.stringify(body)) };
    },
    stream: unused,
    upload: unused,
    close: () => {},
  };
  const terminal = { ...createMemoryTerminal({}), connect: () => client };
  const args = `acl ${line} -if-exists -json`.split(' ');
  const exit = await runCommandLine('mobius', aclCommands(createMemoryDisk()), args, terminal);
  return { exit, deleted, changed: exit === 0 ? JSON.parse(terminal.stdout()).Changed : null };
}

describe.each([
  'policy delete -name=late',
  `policy delete -id=${ID}`,
  'role delete -name=late',
  'token delete -accessor-id=3c7a',
  `token delete -accessor-id=${ID}`,
])('%s', (line) => {
  it('fails while the primary cannot be asked', async () => {
    expect((await remove(line, 'is cut off')).exit).toBe(1);
  });

  it('deletes what only the primary has', async () => {
    const deleted = [expect.stringContaining(ID)];
    expect(await remove(line, 'has it')).toEqual({ exit: 0, deleted, changed: true });
  });

  it('succeeds if the primary lacks it too', async () => {
    expect(await remove(line, 'lacks it')).toEqual({ exit: 0, deleted: [], changed: false });
  });
});
