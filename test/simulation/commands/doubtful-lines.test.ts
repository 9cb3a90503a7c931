/**
 * Goal: a mistaken line is refused, or does exactly what the command then reports. Method: in a federation,
 * each changing command gets its lines with a mistyped name, a name without its slash, an empty value and
 * a stray argument. The lines come from the declarations, as those of `twice.test.ts` do.
 */

import { beforeAll, describe, expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { Effect } from '../../../src/cli/command.ts';
import { allFlagsOf } from '../../../src/cli/derived.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { allCommands, nameOf, wordsOf } from '../../support/agents/all-commands.ts';
import {
  useRepeatableSignatures,
  useSynchronousAge,
  useSynchronousZlib,
} from '../../support/world/repeatable.ts';
import { CASES, ELSEWHERE, effectOfLine, FILES } from './cases.ts';
import { listStrayObjects, readObjects } from './sweep/objects.ts';
import { buildFederation, type Stage } from './sweep/stages.ts';
import { insistOnLine, runLine } from './sweep/trial.ts';

useRepeatableSignatures();
useSynchronousZlib();
useSynchronousAge();

/** Keys beside the folders that the lines name. No line may delete or share them. */
const BYSTANDERS = ['shop-old/price', 'prices-internal/margin', 'vault-list/a'];
/** The flags whose value names an object. */
const NAMING = /^(-(?:name|id|accessor-id|key|prefix|service|method)=)(.+)$/;

let stage: Stage;

const run = (line: string) => runLine(stage, line);
const succeed = (line: string) => insistOnLine(stage, line);

beforeAll(async () => {
  stage = await buildFederation('west shop backup', 'client');
  const { simulation, desk } = stage;
  await simulation.settle(desk.world.disk.makeDirectory('/data'));
  for (const [path, text] of Object.entries(FILES)) {
    await simulation.settle(desk.world.disk.writeFileAtomic(path, Buffer.from(text)));
  }
  for (const key of BYSTANDERS) await succeed(`kv put ${key} kept`);
});

/** A removal gets another mistake than the line that sets, which may have made an object of that name. */
function mistype(name: string, effect: Effect): string {
  return name.replace(/(?<=\w)([a-z])(?!\1)([a-z])/, effect === 'removes' ? '$1$1$2' : '$2$1');
}

/** Each line has one mistake. */
function listMistakes(
  line: string,
  effect: Effect,
): readonly (readonly [kind: string, line: string])[] {
  const words = wordsOf(line);
  const spell = (changed: readonly string[]) => changed.map((word) => `'${word}'`).join(' ');
  const ofNames = words.flatMap((word, at) => {
    const [, flag = '', name = word] = NAMING.exec(word) ?? [];
    if (name.startsWith('-')) return [];
    const wrong = { mistyped: mistype(name, effect), slash: name.replace(/\/$/, ''), empty: '' };
    return Object.entries(wrong).flatMap(([kind, other]) =>
      other === name ? [] : [[kind, spell(words.with(at, flag + other))] as const],
    );
  });
  return [...ofNames, ['stray', spell([...words, 'stray', 'words'])]];
}

const CHANGING = allCommands(createNodeWorld())
  .filter((command) => !ELSEWHERE[nameOf(command)])
  .flatMap((command) => {
    const lines = (CASES[nameOf(command)]?.lines ?? command.examples).filter((line) =>
      ['sets', 'removes', 'acts'].includes(effectOfLine(command, line)),
    );
    return lines.length === 0 ? [] : [[nameOf(command), command, lines] as const];
  });

test.each(CHANGING)('%s', async (name, command, lines) => {
  let printed = '';
  for (const line of CASES[name]?.before ?? []) printed = (await succeed(line)).stdout;
  const id = /ID"?: +"?([\w-]+)/.exec(printed)?.[1] ?? '';
  const json = allFlagsOf(command).some((flag) => flag.name === 'json') ? '-json' : '';
  await stage.simulation.run(SECOND_MS);
  let before = await readObjects(stage);
  for (const line of lines.map((one) => one.replace('$ID', id))) {
    const effect = effectOfLine(command, line);
    for (const [kind, wrong] of listMistakes(line, effect)) {
      const { exit, stdout, stderr } = await run(`${name} ${json} ${wrong}`);
      const story = `${name} ${wrong}\n${stdout}${stderr}`;
      const after = await readObjects(stage);
      const changed = listStrayObjects(after, [before]);
      before = after;
      expect(
        changed.filter((one) => BYSTANDERS.some((key) => one.includes(key))),
        story,
      ).toEqual([]);
      if (exit !== 0) {
        expect([exit, stderr === '', changed], story).toEqual([1, false, []]);
        continue;
      }
      if (kind === 'empty') expect(command.emptyArgument, story).toBeDefined();
      // A command that takes any number of arguments must say what has become of this one.
      if (kind === 'stray') expect(stdout + stderr, story).toContain('stray');
      if (effect === 'acts') continue;
      const [{ Changed = false } = {}] = [JSON.parse(stdout)].flat();
      if (changed.length > 0) expect(Changed, story).not.toBe(false);
      if (effect === 'removes' && kind === 'mistyped' && !line.includes('-if-exists')) {
        expect.fail(`a removal of a mistyped name succeeds: ${story}`);
      }
    }
  }
  expect((await succeed('kv shares')).stdout).not.toMatch(/^prices /m);
});

describe('a prefix', () => {
  const keys = async () => (await succeed("kv get -keys -separator='' till")).stdout;
  /** The commands that a refusal has printed. */
  const readingsOf = async (line: string) => {
    const { exit, stderr } = await run(line);
    expect(exit, stderr).toBe(1);
    return Array.from(stderr.matchAll(/^ {2}mobius (.*) {2}#/gm), ([, words]) => words ?? '');
  };

  test('without its slash deletes neighbours only by the printed command', async () => {
    for (const key of ['till/a', 'till-old/a']) await succeed(`kv put ${key} 1`);
    const [folder = '', text = ''] = await readingsOf('kv delete -recurse till');
    await succeed(folder);
    expect(await keys()).toBe('till-old/a\n');
    expect(await readingsOf('kv delete -recurse till')).toEqual([folder, text]);
    await succeed(text);
    await succeed('kv put till/a 1');
    await succeed('kv delete -recurse till');
    expect(await keys()).toBe('');
  });

  test.each(["''", '/', ''])(
    'that is empty (%s) deletes all keys only with -all',
    async (empty) => {
      await succeed('kv put -datacenter=west till/a 1');
      const [, all = ''] = await readingsOf(`kv delete -datacenter=west -recurse ${empty}`);
      await succeed('kv get -datacenter=west till/a');
      expect(all).toBe('kv delete -datacenter=west -recurse -all');
    },
  );

  test('is shared with a site by its name, and never by *', async () => {
    const status = async (dc: string) => (await run(`kv get -datacenter=${dc} secrets/a`)).exit;
    await succeed('kv put secrets/a 1');
    const [folder = ''] = await readingsOf("kv share secrets '*'");
    await succeed(folder);
    await stage.simulation.run(10 * SECOND_MS);
    expect([await status('west'), await status('shop')]).toEqual([0, 1]);
    await succeed('kv share secrets/ shop');
    expect(await status('shop')).toBe(0);
    await succeed('kv unshare secrets/ shop');
  });
});

describe('a denial', () => {
  const deny = (words: string) => run(`intention create -deny ${words}`);

  beforeAll(async () => {
    await succeed('expose -allow=* ledger 9090');
    await succeed('reach -as=clerk ledger 9191');
    await succeed('intention create till@shop ledger');
    await succeed('services export -name=ledger -consumer-peers=shop');
    await succeed('kv put passwords/db 1');
    await stage.simulation.run(5 * SECOND_MS);
  });

  test.each([
    ['clrek ledger', 'clerk ledger'],
    ['clerk legder', 'clerk ledger'],
    ['tikl@shop ledger', 'till@shop ledger'],
    ['till@shpo ledger', 'till@shop ledger'],
  ])('of %s is refused', async (typed, meant) => {
    const { exit, stderr } = await deny(typed);
    expect([exit, stderr]).toEqual([1, expect.stringContaining(`create -deny ${meant}  #`)]);
    expect((await run(`intention get ${typed}`)).exit).toBe(1);
    expect((await deny(`-ahead ${typed}`)).exit).toBe(0);
  });

  test.each(['till ledger', '-replace * ledger', '*@shop *'])(
    'of %s is stored, and fails since a caller in a site stays allowed',
    async (typed) => {
      const stderr = expect.stringContaining(
        '  mobius intention create -replace -deny till@shop ledger\n',
      );
      expect(await deny(typed)).toMatchObject({ exit: 2, stderr });
      expect(await deny(`-replace ${typed}`)).toMatchObject({ exit: 2, stderr });
      expect((await deny(`-replace -ahead ${typed}`)).exit).toBe(0);
    },
  );

  test.each([
    ['key_prefix "pasword/"', '"passwords/" exists'],
    ['key "passwords/bd"', '"passwords/db" exists'],
    ['service "legder"', '"ledger" exists'],
    ['node_prefix "hbu-"', '"hub-" exists'],
    ['key_prefix "pw/*"', 'no pattern'],
    ['service "db-*"', 'use service_prefix'],
    ['key_prefix "/pw"', 'without a slash'],
    ['key "pw/"', 'need key_prefix'],
  ])('of %s in a policy needs -ahead, once', async (rule, advice) => {
    const rules = `-name=denying -rules='${rule} { policy = "deny" }'`;
    const stderr = expect.stringContaining(advice);
    expect(await run(`acl policy create ${rules}`)).toMatchObject({ exit: 1, stderr });
    expect(await run(`acl policy create -ahead ${rules}`)).toMatchObject({ exit: 0 });
    expect(await run(`acl policy update ${rules}`)).toMatchObject({ exit: 0 });
    await succeed('acl policy delete -name=denying');
  });

  test.each(['key_prefix "passwords/"', 'key_prefix "pass"', 'key_prefix "unheard-of/"'])(
    'of %s in a policy needs no flag',
    async (rule) => {
      const line = `acl policy create -name=denying -rules='${rule} { policy = "deny" }'`;
      expect(await run(line)).toMatchObject({ exit: 0, stderr: '' });
      await succeed('acl policy delete -name=denying');
    },
  );

  test('is not blocked by a list that the token may not read', async () => {
    const rules = 'service "ledger" { policy = "write" intentions = "write" }';
    await succeed(`acl policy create -name=owner -rules='${rules}'`);
    const { SecretID } = JSON.parse(
      (await succeed('acl token create -json -policy-name=owner')).stdout,
    );
    const stderr = expect.stringContaining('Not checked: whether a caller is named "clerk"');
    expect(await deny(`-token=${SecretID} clerk ledger`)).toMatchObject({ exit: 0, stderr });
  });

  test('is not blocked by a datacenter that is offline', async () => {
    stage.crash('west-1');
    const beganMs = stage.simulation.nowMs;
    const stderr = expect.stringContaining('Not checked: whether a caller is named "western"');
    expect(await deny('western ledger')).toMatchObject({ exit: 0, stderr });
    expect(stage.simulation.nowMs - beganMs).toBeLessThan(10 * SECOND_MS);
  });
});
