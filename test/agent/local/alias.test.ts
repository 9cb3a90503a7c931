/** Goal: an alias repeats the state of the checks behind it, in a bounded text that gives no other token's output away. */

import { expect, it } from 'vitest';
import { remoteAliasResult } from '../../../src/agent/local/alias.ts';
import { checkRegistrationInput } from '../../../src/agent/local/bodies.ts';
import { checkDefinition } from '../../../src/agent/local/check-rules.ts';
import {
  emptyLocalState,
  type LocalState,
  withAliasVerdict,
  withCheck,
  withResults,
  withService,
} from '../../../src/agent/local/state.ts';
import { startingVerdict } from '../../../src/agent/local/stored.ts';
import { ConnectProxyConfig, NodeService } from '../../../src/model/catalog/catalog.ts';
import { HealthCheck } from '../../../src/model/catalog/health-check.ts';

type Given = Partial<NodeService> & { readonly ID: string };

/** Adds a service with its token, and its checks by their IDs. */
function add(state: LocalState, given: Given, token: string, checks: Record<string, object>) {
  const definitions = Object.entries(checks).map(([id, asked]) =>
    checkDefinition(
      { ...checkRegistrationInput.zero(), ...asked },
      { id, name: id, serviceId: given.ID, token, origin: 'client' },
    ),
  );
  const service = NodeService.of(given);
  return withService(state, { service, token, origin: 'client' }, definitions, 'keep');
}

const TTL = { TTL: 60e9 };
const DB = { ID: 'db-1', Service: 'db' };
const WEB = { ID: 'web-1', Service: 'web' };
const OF_DB = { ...ConnectProxyConfig.zero(), DestinationServiceName: 'db' };
const MAY_READ_DB = { service: 'db', mayRead: true };
const QUOTED = 'Aliased check "up" failing: hunter2';
const WITHHELD =
  'A check of the service "db-1" is warning. Its output is not repeated here, because another token has registered it.';

const checkOf = (state: LocalState, id: string) => state.checks.get(id)?.local?.check;

it.each<[string, Given, string, string]>([
  ['another service with the same token', WEB, 'of-db', QUOTED],
  ['another instance of the service', { ...DB, ID: 'db-2' }, 'other', QUOTED],
  ['its proxy', { ...WEB, Kind: 'connect-proxy', Proxy: OF_DB }, 'other', QUOTED],
  ['another service with another token', WEB, 'other', WITHHELD],
  ['another service without a token', WEB, '', WITHHELD],
  ['a service that is no proxy, but names it', { ...WEB, Proxy: OF_DB }, 'other', WITHHELD],
])('the output of a check, at an alias of %s', (_, service, token, Output) => {
  const waiting = add(emptyLocalState('n1'), service, token, { alias: { AliasService: 'db-1' } });
  const both = withAliasVerdict(add(waiting, DB, 'of-db', { up: TTL }), 'alias', MAY_READ_DB);
  const failing = withResults(both, [{ id: 'up', status: 'warning', output: 'hunter2' }]);
  expect(checkOf(failing, 'alias')).toMatchObject({ Status: 'warning', Output });
});

it.each<[string, Given, string, string]>([
  ['another service with the same token', WEB, 'of-db', 'passing'],
  ['another instance of the service', { ...DB, ID: 'db-2' }, 'other', 'passing'],
  ['its proxy', { ...WEB, Kind: 'connect-proxy', Proxy: OF_DB }, 'other', 'passing'],
  ['another service with another token', WEB, 'other', 'critical'],
  ['a service that is no proxy, but names it', { ...WEB, Proxy: OF_DB }, 'other', 'critical'],
])('before its rights are known, the state of an alias of %s', (_, service, token, Status) => {
  const waiting = add(emptyLocalState('n1'), service, token, { alias: { AliasService: 'db-1' } });
  expect(checkOf(add(waiting, DB, 'of-db', {}), 'alias')).toMatchObject({ Status });
});

it('only an alias that 0.2.0 has stored follows its service before its rights are known', () => {
  const waiting = add(emptyLocalState('n1'), WEB, 'other', { alias: { AliasService: 'db-1' } });
  const definition = waiting.checks.get('alias')?.local?.definition ?? expect.unreachable();
  const stored = { definition, status: 'critical', output: '' };
  expect(startingVerdict({ ...stored, verdict: null })).toBeUndefined();
  const started = withAliasVerdict(
    waiting,
    'alias',
    startingVerdict(stored) ?? expect.unreachable(),
  );
  expect(checkOf(add(started, DB, 'of-db', {}), 'alias')).toMatchObject({ Status: 'passing' });
});

it.each([
  ['of-node', QUOTED],
  ['other', WITHHELD.replace('service "db-1"', 'node')],
])('the output of a check of the node, at an alias with the token %s', (token, Output) => {
  const ofNode = checkDefinition(
    { ...checkRegistrationInput.zero(), ...TTL },
    { id: 'up', name: 'up', serviceId: '', token: 'of-node', origin: 'client' },
  );
  const state = add(emptyLocalState('n1'), WEB, token, { alias: { AliasService: 'web-1' } });
  const failing = withResults(withCheck(state, ofNode), [
    { id: 'up', status: 'warning', output: 'hunter2' },
  ]);
  expect(checkOf(failing, 'alias')).toMatchObject({ Status: 'warning', Output });
});

it('the outputs of aliases that follow each other stop growing', () => {
  const alias = { AliasService: 'web-1' };
  const [a, b] = ['a'.repeat(1_000), 'b'.repeat(1_000)];
  let state = add(emptyLocalState('n1'), WEB, '', { [a]: alias, [b]: alias, up: TTL });
  const fed = (times: number) => {
    for (let n = 0; n < times; n++) {
      state = withResults(state, [{ id: 'up', status: 'passing', output: `${n}` }]);
    }
    return checkOf(state, a)?.Output ?? '';
  };
  const output = fed(50);
  expect(output.length).toBeLessThan(5_000);
  expect(fed(3)).toBe(output);
});

it('an alias of another node repeats only the beginning of a long output', () => {
  const check = HealthCheck.of({ Name: 'up', Status: 'critical', Output: 'x'.repeat(1_000_000) });
  const { output } = remoteAliasResult('', [check]);
  expect(output).toBe(`Aliased check "up" failing: ${'x'.repeat(4_096)}… (1000000 characters)`);
});

it('an alias names the first of the worst checks, and ignores itself', () => {
  const checks = { alias: { AliasService: 'db-1' }, a: TTL, b: TTL, c: TTL };
  const state = add(emptyLocalState('n1'), DB, '', checks);
  const outputAt = (...states: string[]) => {
    const results = states.map((status, at) => ({ id: 'abc'.charAt(at), status, output: status }));
    return checkOf(withResults(state, results), 'alias')?.Output;
  };
  expect(outputAt('warning', 'critical', 'critical')).toBe('Aliased check "b" failing: critical');
  expect(outputAt('passing', 'passing', 'warning')).toBe('Aliased check "c" failing: warning');
  expect(outputAt('passing', 'passing', 'passing')).toBe('All checks passing.');
});

it('an alias with another token still names the maintenance of its node', () => {
  const id = '_node_maintenance';
  const maintenance = checkDefinition(
    { ...checkRegistrationInput.zero(), ...TTL },
    { id, name: 'Node Maintenance Mode', serviceId: '', token: 'of-node', origin: 'client' },
  );
  const state = add(emptyLocalState('n1'), WEB, 'other', { alias: { AliasService: 'web-1' } });
  const paused = withCheck(state, maintenance);
  expect(checkOf(paused, 'alias')?.Output).toBe('Aliased check "Node Maintenance Mode" failing: ');
  const noted = withResults(paused, [{ id, status: 'critical', output: 'hunter2' }]);
  expect(checkOf(noted, 'alias')?.Output).toContain('not repeated');
});
