/**
 * Goal: the renewal of a token reaches every part of an `expose`, also if a crash interrupts it.
 * Services and checks that users have registered with other tokens keep those tokens.
 */

import { describe, expect, it } from 'vitest';
import { createLocalStore } from '../../../actors/agent/local-store.ts';
import {
  type CheckDefinition,
  EMPTY_LOCAL_VIEW,
  type LocalView,
  type Registration,
} from '../../../src/agent/local/definitions.ts';
import {
  exposedRegistration,
  withSidecarTokens,
  withToken,
} from '../../../src/mesh/own/registrations.ts';
import { withQuietChecks } from '../../../src/migrations/mesh/quiet-checks.ts';
import { HealthCheck } from '../../../src/model/catalog/health-check.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';

const SIDECAR = 'stock-sidecar-proxy';
const AT = { address: '10.0.0.1', port: 21_000 };

const exposed = (token: string, Host = '', Port = 8080) =>
  exposedRegistration({ Service: 'stock', Host, Port }, AT, token);

/** Stores the parts with only the sidecar renewed, and loads them as a start does. */
async function torn({ service, checks, sidecar }: Registration): Promise<LocalView> {
  if (sidecar === null) throw new Error('an expose has a sidecar');
  const renewed = { ...sidecar.service, token: 'new' };
  const all = [...checks, ...(sidecar.checks ?? [])];
  const view = {
    ...EMPTY_LOCAL_VIEW,
    services: new Map([service, renewed].map((one) => [one.service.ID, one])),
    checks: new Map(all.map((one) => [one.id, { definition: one, check: HealthCheck.zero() }])),
  };
  const simulation = createSimulation({ seed: 'torn' });
  const { disk, clock } = simulation.host({ name: 'n1', addresses: [AT.address] }).world;
  const store = () => createLocalStore({ disk, clock, folder: '/data', log: silentLog });
  await simulation.settle(store().save(view));
  return simulation.settle(store().load());
}

function tokensIn({ services, checks }: LocalView) {
  return Object.fromEntries([
    ...Array.from(services, ([id, { token }]) => [id, token]),
    ...Array.from(checks, ([id, { definition }]) => [id, definition.token]),
  ]);
}

it.each([
  ['', 8080],
  ['printer.example', 631],
  ['/run/stock.sock', 0],
])('gives all parts the token of the sidecar, for the host %j', async (Host, Port) => {
  expect(tokensIn(withSidecarTokens(await torn(exposed('gone', Host, Port))))).toEqual({
    stock: 'new',
    'service:stock': 'new',
    [SIDECAR]: 'new',
    [`service:${SIDECAR}:1`]: 'new',
    [`service:${SIDECAR}:2`]: 'new',
  });
});

it.each(['', 'db.example', '/run/stock.sock'])(
  'makes the stored check of 0.2.0 quiet, but no chosen one, for %j',
  async (Host) => {
    const Port = Host.startsWith('/') ? 0 : 8080;
    const chosen = exposedRegistration({ Service: 'stock', Host, Port, Check: 'tcp' }, AT, '');
    const earlier = { ...exposed('', Host, Port), checks: chosen.checks };
    const runOf = async (made: Registration) =>
      withQuietChecks(await torn(made)).checks.get('service:stock')?.definition.run;
    expect(await runOf(earlier)).toHaveProperty('isQuiet', true);
    expect(await runOf(chosen)).not.toHaveProperty('isQuiet');
  },
);

it('leaves its token to a service that somebody has replaced', async () => {
  const made = exposed('theirs');
  const service = { ...made.service, service: { ...made.service.service, Tags: ['blue'] } };
  expect(tokensIn(withSidecarTokens(await torn({ ...made, service })))).toMatchObject({
    stock: 'theirs',
    'service:stock': 'theirs',
  });
});

it('leaves its token to a service that differs only in its check', async () => {
  const made = exposed('theirs');
  const checks = made.checks.map((one) => ({ ...one, name: 'Their own' }));
  expect(tokensIn(withSidecarTokens(await torn({ ...made, checks })))).toMatchObject({
    stock: 'theirs',
    'service:stock': 'theirs',
  });
});

it('heals a service whose check was removed', async () => {
  const view = await torn({ ...exposed('gone'), checks: [] });
  expect(tokensIn(withSidecarTokens(view))).toMatchObject({ stock: 'new' });
});

/** An alias check shows its owner what its token may read. */
function aliasLike(check: CheckDefinition, id = check.id): CheckDefinition {
  const run = { kind: 'alias', node: 'vault-1', service: 'payroll' } as const;
  return { ...check, id, run, token: 'theirs' };
}

function withChecks(made: Registration, change: (check: CheckDefinition) => CheckDefinition[]) {
  const { checks, sidecar } = made;
  return {
    ...made,
    checks: checks.flatMap(change),
    sidecar: sidecar && { ...sidecar, checks: (sidecar.checks ?? []).flatMap(change) },
  };
}

const besideEach = (check: CheckDefinition) => [check, aliasLike(check, `beside ${check.id}`)];

it('leaves their tokens to the checks that somebody has added', async () => {
  const view = await torn(withChecks(exposed('gone'), besideEach));
  expect(tokensIn(withSidecarTokens(view))).toMatchObject({
    'service:stock': 'new',
    'beside service:stock': 'theirs',
    [`service:${SIDECAR}:1`]: 'new',
    [`beside service:${SIDECAR}:1`]: 'theirs',
  });
});

it('leaves their tokens to checks that have only the IDs and names of its own', async () => {
  const view = await torn(withChecks(exposed('gone'), (check) => [aliasLike(check)]));
  expect(tokensIn(withSidecarTokens(view))).toMatchObject({
    'service:stock': 'theirs',
    [`service:${SIDECAR}:1`]: 'theirs',
    [`service:${SIDECAR}:2`]: 'theirs',
  });
});

describe('a renewal', () => {
  /** The tokens of what is registered again, when the sidecar's token `new` is replaced. */
  async function renewed(made: Registration) {
    const again = withToken(await torn(made), SIDECAR, 'newer');
    return Object.fromEntries(
      [again, again?.sidecar].flatMap((part) => [
        ...(part ? [[part.service.service.ID, part.service.token]] : []),
        ...(part?.checks ?? []).map(({ id, token }) => [id, token]),
      ]),
    );
  }
  const OF_SIDECAR = {
    [SIDECAR]: 'newer',
    [`service:${SIDECAR}:1`]: 'newer',
    [`service:${SIDECAR}:2`]: 'newer',
  };

  it('leaves out the checks that have tokens of their own', async () => {
    expect(await renewed(withChecks(exposed('new'), besideEach))).toEqual({
      ...OF_SIDECAR,
      stock: 'newer',
      'service:stock': 'newer',
    });
  });

  it('does not depend on a service that was registered anew with another token', async () => {
    const made = exposed('new');
    const service = { ...made.service, token: 'theirs' };
    expect(await renewed({ ...made, service })).toEqual(OF_SIDECAR);
  });
});
