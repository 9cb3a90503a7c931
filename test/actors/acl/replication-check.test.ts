/** Goal: operators see in the catalog whether ACLs are replicated, and nothing else changes. */

import { describe, expect, it } from 'vitest';
import { FULL_SYNC_MS } from '../../../machines/agent/local-services.ts';
import { fault } from '../../../src/federation/problems/found.ts';
import {
  ACL_REPLICATION_CHECK_ID,
  replicationHealth,
} from '../../../src/federation/replication/check.ts';
import { NodeService, RegisterRequest } from '../../../src/model/catalog/catalog.ts';
import { GETTING_CLIENT, LEAD_THREAD, RpcError } from '../../../src/rpc/errors.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { serviceChecks } from '../../../src/state/store/read/health.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { answerOf } from '../../support/acl/acl-agent.ts';
import { type AclDatacenter, aclDatacenters, ROOT } from '../../support/acl/acl-datacenters.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';
import { reportedCopies } from '../../support/federation/copies.ts';

const ENDS = { datacenter: 'dc2', source: 'dc1' };

async function registerServer(at: AclDatacenter, Node: string): Promise<void> {
  const Service = NodeService.of({ ID: 'consul', Service: 'consul' });
  const request = RegisterRequest.of({ Node, Address: '10.0.0.9', Service });
  await at.raftApply(COMMAND_TYPES.Register, RegisterRequest, request);
}

async function datacenters() {
  const simulation = createSimulation({ seed: 17 });
  const [primary, secondary] = await simulation.settle(aclDatacenters(simulation));
  await simulation.settle(registerServer(secondary, secondary.node));
  const checks = () => serviceChecks(secondary.fsm.store.view(), 'consul');
  const shown = () => [...checks().result].map(({ Node, Status }) => `${Node} ${Status}`);
  const output = () => [...checks().result].map(({ Output }) => Output)[0] ?? '';
  return { simulation, primary, secondary, checks, shown, output };
}

describe('the check of ACL replication', () => {
  it('fails after a few rounds without the primary, and is written once for each status', async () => {
    const { simulation, secondary, checks, shown, output } = await datacenters();
    secondary.lead();
    await simulation.run(10_000);
    expect(shown()).toEqual(['dc2-leader passing']);
    expect(output()).toBe('Up to date with dc1: policies, roles, tokens');

    secondary.cut = true;
    secondary.follow();
    secondary.lead();
    const { index } = checks();
    await simulation.run(25_000);
    expect(checks().index).toBe(index);
    await simulation.run(15_000);
    // It is the only server: DNS must still find it.
    expect(shown()).toEqual(['dc2-leader warning']);
    expect(output()).toMatch(
      /^Behind dc1 since \d{4}-\S+Z: policies, roles, tokens\. Last error: /,
    );
    expect(output()).toContain('Remote DC has no server currently reachable');
    expect(output()).not.toContain(ROOT);

    await simulation.settle(registerServer(secondary, 'other'));
    await simulation.run(5_000);
    expect(shown()).toEqual(['dc2-leader critical']);
    const failing = checks().index;
    await simulation.run(120_000);
    expect(checks().index).toBe(failing);

    secondary.cut = false;
    await simulation.run(70_000);
    expect(shown()).toEqual(['dc2-leader passing']);
  });

  it('is moved to the node of the next leader', async () => {
    const { simulation, secondary, shown } = await datacenters();
    secondary.lead();
    await simulation.run(10_000);
    secondary.follow();
    await simulation.settle(registerServer(secondary, 'next'));
    secondary.node = 'next';
    secondary.lead();
    await simulation.run(10_000);
    expect(shown()).toEqual(['next passing']);
  });

  it('contains the reason why there is no connection', async () => {
    const { simulation, secondary, output } = await datacenters();
    const cause = new RpcError('connection refused');
    secondary.cutError = new RpcError(`${GETTING_CLIENT}${LEAD_THREAD}`, { cause });
    secondary.cut = true;
    secondary.lead();
    await simulation.run(40_000);
    expect(output()).toMatch(/: connection refused$/);
  });

  it('names the setting that is missing', async () => {
    const { simulation, secondary, output } = await datacenters();
    secondary.replicationToken = '';
    secondary.lead();
    await simulation.run(40_000);
    expect(output()).toContain('Last error: acl.tokens.replication is not set');
    expect(secondary.copies.view().map(({ stop }) => stop?.id)).toContain('copy.stopped.token');
  });
});

it('sums up the copies of ACL objects, and no others', async () => {
  const simulation = createSimulation({ seed: 1 });
  const { clock } = simulation.host({ name: 'one', addresses: ['10.0.0.1'] }).world;
  const copies = reportedCopies(clock);
  const text = () => replicationHealth(copies.view(), 'dc1', clock.now())?.text;
  copies.report({ what: 'begun', kind: 'config entries' });
  copies.report({ what: 'begun', kind: 'policies' });
  expect(text()).toBeUndefined();
  copies.report({ what: 'succeeded', kind: 'policies', index: 7 });
  await simulation.run(60_000);
  expect(text()).toBe('Up to date with dc1: policies');

  copies.report({
    what: 'stopped',
    stop: { reason: 'token', fault: fault('copy.stopped.token', ENDS) },
  });
  expect(text()).toBeUndefined();
  await simulation.run(30_000);
  expect(text()).toMatch(
    /^Behind dc1 since \S+: policies\. Last error: acl\.tokens\.replication is not set\. Set it /,
  );
  copies.report({
    what: 'stopped',
    stop: { reason: 'identity', fault: fault('copy.stopped.identity', ENDS) },
  });
  expect(text()).toMatch(
    /^Stopped: dc1 has no cluster ID, .*"mobius operator join-primary dc1" there\. .*"mobius kv export PREFIX" there, and in each site that has one$/,
  );
});

it('stays while the agent compares its node with the catalog, and ends with the ACLs', async () => {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'one', addresses: ['10.0.0.1'] });
  const config = `
    server = true
    bootstrap = true
    node_name = "one"
    datacenter = "dc2"
    primary_datacenter = "dc1"
    data_dir = "/data"
    bind_addr = "10.0.0.1"
    ports { http = -1, dns = -1 }
  `;
  const start = async (more: string) => {
    const running = await simulation.settle(
      startSimulatedAgent(world, createMemoryLog(), [config, more]),
    );
    const checks = async (): Promise<readonly string[]> => {
      const asked = answerOf(running, 'GET', '/v1/health/node/one', {});
      const found = JSON.parse((await simulation.settle(asked)).text) as { CheckID: string }[];
      return found.map(({ CheckID }) => CheckID);
    };
    return { checks, stop: () => simulation.settle(running.root.shutdown()) };
  };
  const withAcls = await start('acl { enabled = true, down_policy = "allow" }');
  await simulation.run(90_000);
  expect(await withAcls.checks()).toContain(ACL_REPLICATION_CHECK_ID);
  await simulation.run(180_000);
  expect(await withAcls.checks()).toContain(ACL_REPLICATION_CHECK_ID);
  await withAcls.stop();
  const without = await start('');
  // The agent compares its whole node with the catalog at least every two minutes.
  await simulation.run(2 * FULL_SYNC_MS + 10_000);
  expect(await without.checks()).toEqual([
    'federation:agreement',
    'federation:copy:ca-roots',
    'federation:copy:config-entries',
    'federation:copy:federation-states',
    'federation:link:dc1',
    'serfHealth',
  ]);
  await without.stop();
});
