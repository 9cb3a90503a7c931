import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { copyStates } from '../../../src/api/page/app/editor/replication.ts';
import {
  entryText,
  faultLine,
  ownersText,
  settingsOf,
  summaryOf,
} from '../../../src/api/page/app/views/config/entry-text.ts';
import { KINDS } from '../../../src/api/page/app/views/config/kinds.ts';
import {
  entryWith,
  type Intention,
  indexOf,
  mistakesIn,
  withSource,
} from '../../../src/api/page/app/views/intentions/rules.ts';
import { parseHcl } from '../../../src/base/text/hcl.ts';
import { CONFIG_ENTRY_KINDS, MESH } from '../../../src/model/config-entry/config-entry.ts';

it('the page has an example of each kind that can be written', () => {
  expect(Object.keys(KINDS).sort()).toEqual([...CONFIG_ENTRY_KINDS, MESH].sort());
});

it('an entry that is shown as HCL is read as the same entry', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'a"\\{}$\n\t\b\u0001*#é😀 ') });
  const scalar = fc.oneof(text, fc.integer(), fc.boolean(), fc.constant(33.33));
  const block = fc.dictionary(text, fc.oneof(scalar, fc.array(text)), { maxKeys: 3 });
  const entry = fc.dictionary(text, fc.oneof(scalar, block, fc.array(block, { maxLength: 3 })));
  const property = fc.property(entry, (fields) => {
    expect(parseHcl(entryText(fields, 'hcl'))).toEqual(fields);
  });
  await fc.assert(property, { seed: 1, numRuns: 60 });
});

it('settings leave out indexes and unset blocks, but keep an empty subset', () => {
  const settings = { Kind: 'service-resolver', Name: 'web', Subsets: { all: {} } };
  expect(settingsOf({ ...settings, MeshGateway: {}, ModifyIndex: 4 })).toEqual(settings);
});

const SOURCES = [
  { Name: 'a', Action: 'allow' },
  { Name: 'b', Action: 'maybe' },
] as const;

it.each([
  ["Sources[1].Action must be set to 'allow' or 'deny'", 'maybe'],
  ['invalid config key "colour"', 'colour'],
  ['Sources[7] defines "b" more than once', 'Sources'],
  ['At 2:1: illegal char', 'db'],
  ['No cluster leader', undefined],
])('the refusal %j points at the line with %s', (refusal, word) => {
  const entry = { Kind: 'service-intentions', Name: 'db', Sources: SOURCES, colour: 1 };
  const text = entryText(entry, 'hcl');
  const line = text.split('\n')[(faultLine(text, refusal) ?? 0) - 1];
  expect(line).toEqual(word && expect.stringContaining(word));
});

it('an exact destination decides before an exact source', () => {
  const all = ['*>*', 'web>*', '*>db', 'web>db', 'api>db'].map((names): Intention => {
    const [SourceName = '', DestinationName = ''] = names.split('>');
    return { SourceName, DestinationName };
  });
  const fromPeer = { SourceName: 'web', DestinationName: 'db', SourcePeer: 'other' };
  const call = { caller: { Name: 'web', Peer: '' }, service: 'db' };
  expect(indexOf([fromPeer, ...all], 'deny').listCoveringRules(call)).toMatchObject(
    all.slice(0, 4).reverse(),
  );
});

it('a change of one intention keeps the other sources and the metadata of the entry', () => {
  const other = { Name: 'a', Action: 'deny', Description: 'kept' } as const;
  const head = { Kind: 'service-intentions', Name: 'db', Meta: { team: 'x' } };
  const stored = [
    { Name: 'b', Action: 'deny' } as const,
    { ...other, Precedence: 9, LegacyID: '1' },
  ];
  const entry = { ...head, Sources: stored, ModifyIndex: 3 };
  const names = { SourceName: 'b', DestinationName: 'db' };
  expect(entryWith(entry, names, { Action: 'allow' })).toEqual({
    ...head,
    Sources: [{ Name: 'b', Action: 'allow' }, other],
  });
  expect(entryWith(entry, names, null)['Sources']).toEqual([other]);
});

it.each([
  ['new', 'new', 'up to date', 'up to date'],
  ['new', 'old', 'up to date', 'behind'],
  ['new', 404, 'up to date', 'missing'],
  [404, 'old', 'deleted', 'behind'],
  ['new', 504, 'up to date', 'unknown'],
  [504, 'old', 'unknown', 'unknown'],
])(
  'with %s in the primary and %s in a secondary, they are %s and %s',
  (first, second, ...states) => {
    const answers = [first, second].map((got, at) => ({
      dc: `dc${at + 1}`,
      // A datacenter that does not answer keeps its last value.
      value: typeof got === 'string' ? got : got === 404 ? undefined : 'new',
      error: typeof got === 'string' ? undefined : { status: got },
    }));
    const digestIn = (name: string) => answers.find(({ dc }) => dc === name)?.value;
    expect(copyStates('dc1', answers, digestIn).map(([, state]) => state)).toEqual(states);
  },
);

it('the summary of intentions names the place of each caller', () => {
  const Sources = [{ Name: 'till' }, { Name: 'till', Peer: 'shop' }, { Name: '*', Peer: 'shop' }];
  expect(summaryOf({ Kind: 'service-intentions', Name: 'db', Sources })).toBe(
    'Sources: till, till@shop, *@shop',
  );
});

it('does not compare the entries exported-services of two datacenters', () => {
  const datacenters = ['east', 'west'];
  expect(ownersText({ Kind: 'exported-services', Name: 'default' }, datacenters)).toBe(
    'east, west (not replicated)',
  );
  expect(ownersText({ Kind: 'service-defaults', Name: 'db' }, datacenters)).toBeUndefined();
});

it.each([
  ['web', 'db.west', ['so write db.']],
  ['web.East', 'db@west', ['so write web.', 'so write db.']],
  ['web@west', 'db', ['so write web.']],
  ['web ', 'db', ['white space']],
  ['web', 'default/db', ['only the name of the service, db.']],
  ['Web', 'DB', ['so write web.']],
  ['Web@shop', 'db.eu', []],
  ['*', 'own.west', []],
])('the review of %j → %j warns of %j', (source, DestinationName, parts) => {
  const services = ['db', 'web-sidecar-proxy', 'own.west'];
  expect(mistakesIn(withSource({ DestinationName }, source), services, ['east', 'west'])).toEqual(
    parts.map((part) => expect.stringContaining(part)),
  );
});
