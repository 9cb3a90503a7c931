/**
 * Goal: an expulsion does not cut a datacenter off by accident, holds in the gossip of all datacenters,
 * and is not undone by a restore without the operator's knowledge.
 */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { StartSurroundings } from '../../../src/cli/agent-process.ts';
import { startCommand } from '../../../src/cli/commands/start.ts';
import { restoreIfAsked } from '../../../src/cli/federated/restore-flags.ts';
import { runCommandLine } from '../../../src/cli/run.ts';
import { BackupDirectory } from '../../../src/federation/backups/directory.ts';
import type { World } from '../../../src/world/world.ts';
import { createMemoryTerminal } from '../../support/agents/terminal.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { FEDERATION, MemberScene } from '../../support/federation/member-scene.ts';
import { once } from '../../support/store/store-harness.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

test(
  'the only gateway is expelled only by force, and no datacenter admits a stranger',
  LONG,
  async () => {
    const scene = new MemberScene(1);
    const east = await scene.found('east-1', 'east');
    const plain = await scene.addPlainServer(east, 'east-2');
    const app = await scene.add(east, 'client', 'app-1');
    await scene.untilVoters(east, ['east-1', 'east-2']);
    await scene.untilRecorded(east, ['app-1', 'east-1', 'east-2']);
    const warning = expect.stringContaining('east-1 has the only gateway');
    const alone = { Refusals: [], Warnings: expect.arrayContaining([warning]) };
    expect(await scene.plan(plain, 'east-1')).toMatchObject(alone);

    const west = await scene.add(east, 'datacenter', 'west-1');
    await west.until(scene.token, '/v1/federation/status', (text) => JSON.parse(text).Healthy);
    await expect(scene.expel(plain, 'east-1')).rejects.toThrow(/has the only gateway.*add -force/);
    const forced = `${FEDERATION}/expel?plan&force&name=east-1`;
    expect(await scene.json(plain, 'PUT', forced)).toMatchObject(alone);

    await scene.expel(east, app.name);
    await scene.add(west, 'client', 'till-1');
    const stranger = await scene.impostor(west, 'west-9');
    await scene.switchOn(stranger, 1);
    await west.ask(scene.token, 'PUT', `/v1/agent/join/${stranger.address}`);
    await scene.simulation.run(10 * SECOND_MS);
    await scene.untilListed(west, '/v1/agent/members', 'Name', ['till-1', 'west-1']);
    expect(JSON.stringify(west.log.lines)).toContain("'west-9' was not invited");
  },
);

test(
  'a restore without another datacenter says what it undoes, and keeps what it finds',
  LONG,
  async () => {
    const scene = new MemberScene(1);
    const { simulation } = scene;
    const east = await scene.found('east-1', 'east');
    const app = await scene.add(east, 'client', 'app-1');
    await scene.untilRecorded(east, ['app-1', 'east-1']);
    const [identity, token] = [await scene.identity(app), await scene.agentToken(app)];
    const backups = [await scene.save(east)];
    await scene.expel(east, 'app-1');
    backups.push(await scene.save(east));
    await scene.json(east, 'PUT', `${FEDERATION}/rotate?parts=gossip-key`);
    await east.until(scene.token, `${FEDERATION}/rotation`, (text) => text.includes('"done"'));
    backups.push(await scene.save(east));
    for (const host of [east, app]) host.crash();

    let hosts = 0;
    const newHost = () =>
      new InvitedHost(simulation, `new-${++hosts}`, `10.1.0.${100 + hosts}`, 'gateway');
    const nameOf = (at: number) => `east-20270101T00000${at}Z-${at + 1}.snap`;
    /** Restores the first backup from a directory that has `count` of them. */
    const restore = async (count: number, how: How = {}, on = newHost()) => {
      const store = new BackupDirectory(on.host.world.disk, '/copies');
      for (const [at, bytes] of backups.slice(0, count).entries())
        await simulation.settle(store.put(nameOf(at), { chunks: once(bytes) }));
      const ended = await simulation.settle(restoreOn(on, `/copies/${nameOf(0)}`, how));
      return {
        on,
        isWritten: await simulation.settle(on.host.world.disk.exists('/data/raft')),
        ...ended,
      };
    };
    const keepsOut = async (server: InvitedHost) => {
      await server.start();
      await scene.untilRecorded(server, [server.name]);
      expect((await server.ask(token, 'GET', '/v1/acl/token/self')).status).toBe(403);
      const members = await scene.json(server, 'GET', `${FEDERATION}/members`);
      expect(members).toContainEqual(expect.objectContaining({ Node: 'app-1', State: 'expelled' }));
      server.crash();
    };
    const saying = (isWritten: boolean, text: RegExp) => ({
      isWritten,
      said: expect.stringMatching(text),
    });

    const warning = /was expelled or removed since may be a member again/;
    expect(await restore(1, { answer: 'no' })).toMatchObject(saying(false, warning));
    expect(await restore(1, { answer: 'yes' })).toMatchObject(saying(true, warning));
    expect(await restore(1)).toMatchObject(saying(false, /may be a member again.*add -force/));
    const forced = { flags: ['-force'] };
    expect(await restore(1, forced)).toMatchObject(saying(true, /member again.*Restored east/s));
    expect(await restore(3)).toMatchObject(saying(false, /secrets were replaced.*add -force/));
    expect(await restore(3, { flags: ['-force'] })).toMatchObject(
      saying(true, /secrets were replaced/),
    );

    const beside = await restore(2, forced);
    expect(beside).toMatchObject(saying(true, /stay expelled, as they are in east-\S+: app-1/));
    await keepsOut(beside.on);
    await simulation.settle(east.host.world.disk.remove('/data/raft'));
    expect(await restore(1, forced, east)).toMatchObject(
      saying(true, /in the data directory: app-1/),
    );
    await keepsOut(east);
    await east.start();
    expect(await scene.accepting(identity, [east])).toEqual([]);

    const limits = { heapBytes: 1024, totalBytes: 1024 };
    const memory = async () => ({ limits, isNearlyExhausted: () => true });
    expect(await restore(1, { memory, ...forced })).toMatchObject(
      saying(false, /do not fit into the/),
    );
  },
);

interface How extends Pick<World, 'memory'> {
  /** Absent in a script. */
  readonly answer?: string;
  readonly flags?: readonly string[];
}

/** Runs `start -restore` up to the start of the agent. */
async function restoreOn({ host, name, address }: InvitedHost, source: string, how: How) {
  const { answer, flags = [], memory } = how;
  const world = { ...host.world, ...(memory && { memory }) };
  const lockFolder = async (folder: string) => {
    await world.disk.makeDirectory(folder);
    return async () => {};
  };
  const surroundings = { world, hostname: name, lockFolder } as unknown as StartSurroundings;
  const recorded = createMemoryTerminal();
  const terminal = { ...recorded, ask: answer === undefined ? undefined : async () => answer };
  const command = startCommand(surroundings);
  const run: typeof command.run = (flags) =>
    restoreIfAsked(surroundings, { flags, terminal, folder: '/data' }).then(() => 0);
  const line = [
    'start',
    `-restore=${source}`,
    `-address=${address}`,
    `-wan-address=${address}:8443`,
  ];
  await runCommandLine('mobius', [{ ...command, run }], [...line, ...flags], terminal);
  return { said: recorded.stdout() + recorded.stderr() };
}
