// `federation explain` in a federation by plain WAN gossip and without TLS: paths, copies, and a
// primary that is no longer the one that was copied. Doing what each remedy says heals it.

import { beforeAll, describe, expect, it } from 'vitest';
import type { Explanation } from '../../../src/model/federation/federation-explain.ts';
import type { FederationStatus } from '../../../src/model/federation/federation-status.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { WanDatacenter } from '../../support/federation/wan-datacenter.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

describe.each(seeds([1]))('explain without gateways, seed %i', { timeout: 600_000 }, (seed) => {
  const simulation = createSimulation({ seed });
  const pace = seed % 2 === 0 ? 'default' : 'quick';
  const east = new WanDatacenter(simulation, { datacenter: 'east', number: 1, joins: [2], pace });
  const west = new WanDatacenter(simulation, { datacenter: 'west', number: 2, joins: [1], pace });
  const write = (at: WanDatacenter, Name: string) =>
    at.json('PUT', '/v1/config', { Kind: 'service-defaults', Name });

  /** Waits until the explanation in west has this ID; '' if all is well. */
  async function explained(id: string): Promise<Explanation> {
    let found: Explanation | undefined;
    const isNamed = async (): Promise<boolean> => {
      const { status, text } = await west.ask('GET', '/v1/federation/explain?to=east');
      found = status === 200 ? (JSON.parse(text) as Explanation) : undefined;
      return found?.id === id && !found.hops.some(({ text }) => text.includes('not finished'));
    };
    await west.until(`the cause "${id}"`, isNamed, 90_000).catch((cause: unknown) => {
      throw new Error(`not "${id}": ${JSON.stringify(found, null, 1)}`, { cause });
    });
    return found as Explanation;
  }

  /** The kinds of the problems that the replicas of west have in its status. */
  async function stops(): Promise<readonly (string | undefined)[]> {
    const { text } = await west.ask('GET', '/v1/federation/status');
    const { Datacenters }: FederationStatus = JSON.parse(text);
    return Datacenters.flatMap(({ Copies }) => Copies.map(({ Fault }) => Fault?.ID));
  }

  beforeAll(async () => {
    await west.start();
  });

  it('names objects that copying would delete, and join-primary agrees to it', async () => {
    west.settings = { primary_datacenter: 'west' };
    await west.restart();
    await write(west, 'own');
    west.settings = {};
    west.kill();
    await east.restart();
    await west.restart();
    const { cause, remedy } = await explained('copy.stopped');
    expect(cause).toMatch(/^west has not replicated .*config entries.* from east/);
    expect(remedy).toContain('"mobius operator join-primary" in west');
    expect(await stops()).toContain('copy.stopped.consent');
    await west.json('PUT', '/v1/operator/primary-join?primary=east');
    const { hops } = await explained('');
    expect(hops.map(({ text }) => text)).toContain(
      '10.1.0.1:8300, a server of east, from the WAN pool',
    );
  });

  it('names a server that is down', async () => {
    east.kill();
    expect((await explained('server.down')).remedy).toMatch(
      /^Start that server.* 10\.1\.0\.1:8300/,
    );
    await east.restart();
    await explained('');
  });

  it('names a primary on an old copy of its disk, and its disks heal it', async () => {
    const old = await east.copyDisks();
    await write(east, 'later');
    await simulation.run(5_000);
    const present = await east.copyDisks();
    await east.replaceDisks(old);
    await east.restart();
    expect((await explained('primary.rolled-back')).cause).toMatch(/^east lacks writes that west/);
    expect(await stops()).toContain('copy.stopped.identity');
    await east.replaceDisks(present);
    await east.restart();
    await explained('');
  });

  it('names a primary that has lost its disk, and a snapshot of west heals it', async () => {
    await east.replaceDisks();
    await east.restart();
    const { remedy } = await explained('primary.other-cluster');
    expect(remedy).toMatch(
      /"mobius snapshot save west.snap" in west, .*restore west.snap" in east/,
    );
    expect(remedy).toMatch(/shared keys and values of east.*"mobius kv export PREFIX"/);
    await east.restoreSnapshot(await west.saveSnapshot());
    await explained('');
  });
});
