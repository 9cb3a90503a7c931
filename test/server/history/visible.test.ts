/** A reader sees a line only with the rights that the manual's table names. */

import { expect, it } from 'vitest';
import type { Demand } from '../../../src/rpc/needs.ts';
import type { Draft } from '../../../src/server/history/describe.ts';
import { seesChange, shownAuthor } from '../../../src/server/history/visible.ts';
import { NO_AUTHOR } from '../../../src/state/fsm/trailer.ts';
import { policyFor } from '../../support/acl/policy-text.ts';
import { ANYBODY, DEPLOY, draft, readerWith } from './builders.ts';

const sees = (rights: readonly Demand[], change: Partial<Draft>, mustList = false) =>
  seesChange(readerWith(policyFor(rights), { mustList }), draft(change));

type Row = readonly [Partial<Draft>, readonly Demand[]];
const OPERATOR: Demand = ['operator:read'];
const [NODE, WEB]: readonly [Demand, Demand] = [
  ['node:read', 'n'],
  ['service:read', 'web'],
];

it.each<Row>([
  [{ Kind: 'key' }, [['key:read', 'a']]],
  [{ Kind: 'lock' }, [['key:read', 'a']]],
  [{ Kind: 'config', Name: 'service-defaults/web' }, [WEB]],
  [{ Kind: 'config', Name: 'service-defaults/a/b' }, [['service:read', 'a/b']]],
  [{ Kind: 'intention', Node: 'web', Service: 'db' }, [['intention:read', 'db']]],
  [{ Kind: 'intention', Node: 'web', Service: 'db' }, [['intention:read', 'web']]],
  [{ Kind: 'acl' }, [['acl:read']]],
  [{ Kind: 'login' }, [['acl:read']]],
  [{ Kind: 'query' }, [['query:read', 'a']]],
  [{ Kind: 'query', Name: '' }, [['acl:write']]],
  [{ Kind: 'session', Node: 'n' }, [['session:read', 'n']]],
  ...['node', 'member', 'check'].map((Kind): Row => [{ Kind, Node: 'n' }, [NODE]]),
  ...['service', 'check', 'health'].map(
    (Kind): Row => [{ Kind, Node: 'n', Service: 'web' }, [NODE, WEB]],
  ),
  [{ Kind: 'link', Name: 'sent to the site' }, [OPERATOR]],
  [{ Kind: 'command' }, [OPERATOR]],
  [
    { Kind: 'command', Node: 'n', Service: 'web', Key: 'k' },
    [OPERATOR, NODE, WEB, ['key:read', 'k']],
  ],
  [{ Kind: 'command', Name: 'sent to the site shop:' }, [['operator:write'], ['acl:write']]],
])('%j needs each of %j', (change, rights) => {
  expect([seesChange(ANYBODY, draft(change)), sees(rights, change)]).toEqual([true, true]);
  for (const lacked of rights)
    expect(
      sees(
        rights.filter((one) => one !== lacked),
        change,
      ),
    ).toBe(false);
});

it.each<Row>([
  [{ Kind: 'intention', Node: '', Service: 'db' }, [['intention:read', '']]],
  [{ Kind: 'query', Name: '' }, [['query:read', ''], ['acl:read']]],
  [{ Kind: 'command', Name: 'sent to the site shop:' }, [OPERATOR, ['acl:write']]],
])('%j is not shown with %j', (change, rights) => expect(sees(rights, change)).toBe(false));

it('needs the right to list a key under the list policy', () => {
  expect([sees([['key:read', 'a']], {}, true), sees([['key:list', 'a']], {}, true)]).toEqual([
    false,
    true,
  ]);
});

it('shows a token and its address only to itself, and to readers of ACLs', () => {
  const hidden = { ...NO_AUTHOR, By: 'caller' };
  for (const reader of [
    ANYBODY,
    readerWith('acl = "read"'),
    readerWith('', { accessor: DEPLOY.Token }),
  ])
    expect(shownAuthor(reader, DEPLOY)).toEqual(DEPLOY);
  expect(shownAuthor(readerWith('operator = "write"'), DEPLOY)).toEqual(hidden);
  expect(shownAuthor(readerWith('', { accessor: '' }), { ...DEPLOY, Token: '' })).toEqual(hidden);
});
