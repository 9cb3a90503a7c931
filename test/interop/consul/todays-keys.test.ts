// The list of keys that `test/config/keys.test.ts` relies on, and our flags, are those of Consul 2.

import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { AGENT_FLAGS } from '../../../src/config/flags.ts';
import { pathOr, todaysConsulPeer } from '../peers/find.ts';
import { temporaryFolder } from '../program.ts';

const consul = pathOr('the keys of Consul 2', todaysConsulPeer());
const temporary = temporaryFolder();
afterAll(() => temporary.remove());

const keys = readFileSync('test/config/fixtures/consul-keys.txt', 'utf8')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => line.replace(/ .*/, ''));

const REMOVED = ['acl.disabled_ttl', 'acl_disabled_ttl', 'telemetry.disable_compat_1.9'];

function printed(...args: readonly string[]): string {
  const env = { ...process.env, CHECKPOINT_DISABLE: '1' };
  const { stdout, stderr } = spawnSync(consul ?? '', args, { encoding: 'utf8', env });
  return stdout + stderr;
}

/** A file that sets each key to `null`, which fits every type. */
function fileOf(names: readonly string[]): string {
  type Tree = { [name: string]: Tree | null };
  const root: Tree = {};
  for (const name of names) {
    const words = name.split(/\.(?!9$)/);
    let holder = root;
    for (const word of words.slice(0, -1)) {
      const inner = holder[word] ?? {};
      holder[word] = inner;
      holder = inner;
    }
    holder[words.at(-1) ?? ''] ??= null;
  }
  const path = join(temporary.path, 'keys.json');
  writeFileSync(path, JSON.stringify(root));
  return path;
}

describe.skipIf(consul === null)('Consul 2', () => {
  test('knows every key of the list, except for those that it has removed', () => {
    const text = printed('validate', fileOf([...keys, 'ports.of_no_consul']));
    const unknown = [...text.matchAll(/invalid config key (\S+)/g)].map(([, key]) => key);
    expect(unknown.sort(), text).toEqual([...REMOVED, 'ports.of_no_consul'].sort());
  });

  test('has no flag of `agent` that we lack', () => {
    const theirs = [...printed('agent', '-help').matchAll(/^ {2}-([\w-]+)/gm)].map(
      ([, name]) => name,
    );
    expect(theirs.length).toBeGreaterThan(60);
    expect(AGENT_FLAGS.map(({ name }) => name)).toEqual(expect.arrayContaining(theirs));
  });
});
