/**
 * Goal: each kind of problem is produced by a test, and where its remedy is a command that changes
 * something, a test runs that command. `support/problem-tests/table.ts` names these tests or gives a
 * reason, and `check.ts` beside it fails a test that does not do what the table says. No remedy undoes
 * what an operator has decided.
 */

import { existsSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { mobius, type ShellCommand } from '../../src/base/shell/command.ts';
import { remedyText } from '../../src/base/shell/remedy.ts';
import type { Decisions } from '../../src/federation/problems/decisions.ts';
import type { AnyDeclaration, Fields } from '../../src/federation/problems/declaration.ts';
import { heed, worded } from '../../src/federation/problems/found.ts';
import { PROBLEMS } from '../../src/federation/problems/table.ts';
import {
  CURED_IN,
  kindsOf,
  NOT_CURED,
  NOT_PRODUCED,
  PRODUCED_IN,
  ROWS_OF,
} from '../support/problem-tests/table.ts';

/** The commands that only show something, and so cannot end a problem. */
const SHOWING = [
  ...['status', 'federation status', 'federation explain', 'federation sites', 'troubleshoot'],
  ...['members', 'info', 'monitor', 'ui', 'catalog health', 'config read', 'kv shares'],
  ...['operator autopilot state', 'operator raft compare -records', 'peering list', 'peering read'],
  'federation former-addresses',
  'federation members',
];

/** Fields for each combination of the choices, flags and optional fields of a kind. */
function variantsOf({ fields }: AnyDeclaration): readonly Fields[] {
  return Object.entries(fields).reduce<readonly Fields[]>(
    (all, [name, type]) => {
      const isOptional = typeof type === 'string' && /^(flag|count)$|\?$/.test(type);
      const given = type === 'count' ? '2' : name;
      const values =
        typeof type === 'string'
          ? [[given], ...(isOptional ? [[]] : [])]
          : type.map((one) => [one]);
      return all.flatMap((others) => values.map((value) => ({ ...others, [name]: value })));
    },
    [{}],
  );
}

function isChange(part: string | ShellCommand): boolean {
  if (typeof part === 'string' || part.program !== 'mobius') return false;
  return !SHOWING.some((words) => `${part.args.join(' ')} `.startsWith(`${words} `));
}

function hasChangingCommand(kind: string, declared: AnyDeclaration): boolean {
  const restart = () => [mobius('start')];
  const underStart = declared.underStart?.({
    ...{ datacenter: 'west', address: 'a:1', peer: 'east', onlyDialsOut: false },
    ...{ restart, publish: restart, startGateway: restart, addGateway: restart },
    ...{ firstGateway: restart, restorePolicies: restart },
  });
  const changes = (fields: Fields): boolean => worded(kind, declared, fields).remedy.some(isChange);
  return underStart?.some(isChange) === true || variantsOf(declared).some(changes);
}

const kindsIn = (...tables: readonly Readonly<Record<string, string>>[]) =>
  tables.flatMap((table) => Object.values(table).flatMap(kindsOf)).sort();

it('each kind of problem has one test that produces it, or a reason', () => {
  expect(kindsIn(PRODUCED_IN, NOT_PRODUCED)).toEqual([...PROBLEMS.keys()].sort());
});

it('the test that produces a problem also expects it', () => {
  const unnamed = Object.entries(PRODUCED_IN).flatMap(([file, kinds]) => {
    const text = readFileSync(`test/${ROWS_OF[file] ?? file}`, 'utf8');
    const named = new Set(text.match(/(?<=['"`^])[a-z]+\.[a-z.-]+(?=['"`:])/g));
    return kindsOf(kinds)
      .filter((kind) => !named.has(kind))
      .map((kind) => `${file}: ${kind}`);
  });
  expect(unnamed).toEqual([]);
});

it('each remedy that changes something has a test that runs it, or a reason', () => {
  const changing = [...PROBLEMS].filter(([kind, declared]) => hasChangingCommand(kind, declared));
  expect(kindsIn(CURED_IN, NOT_CURED)).toEqual(changing.map(([kind]) => kind).sort());
  expect(Object.keys(CURED_IN).filter((file) => !existsSync(`test/${file}`))).toEqual([]);
});

const NOTHING_DECIDED: Decisions = {
  suspends: () => false,
  hasRemoved: () => false,
  leavesOut: () => false,
  hasRulesInFile: () => false,
  hasSiteInFile: () => false,
  findPortOwner: () => 'command',
};

const IN_FILE = { hasRulesInFile: () => true, hasSiteInFile: () => true };

/** Each decision, the kinds that it can concern by a field, and the advice that would undo it. */
const UNDOING: readonly (readonly [string, Partial<Decisions>, string, RegExp])[] = [
  ['a file owns the rules', IN_FILE, 'service', /expose -allow|intention (create|delete)/],
  ['a file owns the exports', IN_FILE, 'peer', /exported-services/],
  ['a fleet owns the port', { findPortOwner: () => 'fleet-file' }, 'source', /reach -remove/],
  ['a host owns the port', { findPortOwner: () => 'host-file' }, 'source', /reach -remove/],
  ['a site is suspended', { suspends: () => true }, 'source', /expose -allow|intention create.*@/],
  ['a server is left out', { leavesOut: () => true }, 'node', /(off|not), start it|Start it again/],
];

/** Only a client agent is ever stopped in this sense. */
const NEVER_OF_SERVERS = ['node.stopped'];

it.each(UNDOING)('no remedy undoes it if %s', (_, decisions, field, undoes) => {
  const listUndoing = (decided: Decisions) =>
    [...PROBLEMS].flatMap(([id, declared]) => {
      if (!(field in declared.fields) || NEVER_OF_SERVERS.includes(id)) return [];
      const found = variantsOf(declared).filter((fields) => fields[field]?.length);
      const remedies = found.map((fields) => {
        const { remedy } = heed({ id, fields }, decided) ?? worded(id, declared, fields);
        return remedyText(remedy);
      });
      return remedies.some((text) => undoes.test(text)) ? id : [];
    });
  expect(listUndoing(NOTHING_DECIDED)).not.toEqual([]);
  expect(listUndoing({ ...NOTHING_DECIDED, ...decisions })).toEqual([]);
});
