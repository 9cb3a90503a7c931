/** Goal: a crash in the middle of a token's renewal leaves no part of an `expose` without a token. */

import { expect, it } from 'vitest';
import { createLocalStore } from '../../../actors/agent/local-store.ts';
import {
  EMPTY_LOCAL_VIEW,
  type LocalView,
  type Registration,
} from '../../../src/agent/local/definitions.ts';
import { exposedRegistration, withSidecarTokens } from '../../../src/mesh/own/registrations.ts';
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

it('heals a check that was added to the service, and none of the node', async () => {
  const made = exposed('gone');
  const checks = made.checks.flatMap((one) => [
    one,
    { ...one, id: 'added' },
    { ...one, id: 'disk', serviceId: '', token: 'theirs' },
  ]);
  expect(tokensIn(withSidecarTokens(await torn({ ...made, checks })))).toMatchObject({
    added: 'new',
    disk: 'theirs',
  });
});
