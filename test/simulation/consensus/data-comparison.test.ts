/**
 * Goal: a record that differs on one server is found and repaired, in each table, while clients write.
 * Three whole servers run with ACLs. The test changes the store of one behind the back of raft.
 */

import { afterEach, describe, expect, it, vi } from 'vitest';
import { MINUTE_MS } from '../../../src/base/time.ts';
import type { CommandClient } from '../../../src/cli/command.ts';
import { compareCommand } from '../../../src/cli/commands/operator-compare.ts';
import { statusCommands } from '../../../src/cli/commands/status.ts';
import { runCommandLine } from '../../../src/cli/run.ts';
import { DirEntry } from '../../../src/model/kv/kv.ts';
import * as groups from '../../../src/server/comparison/servers.ts';
import { COMPARED_TABLES } from '../../../src/state/compare/compared-tables.ts';
import { Fsm } from '../../../src/state/fsm/fsm.ts';
import type { Table } from '../../../src/state/store/table.ts';
import { kvsTable } from '../../../src/state/store/tables.ts';
import { pause } from '../../../src/world/pause.ts';
import { answerOf, ROOT } from '../../support/acl/acl-agent.ts';
import { QuietDatacenter, type QuietServer } from '../../support/agents/quiet-datacenter.ts';
import { createMemoryTerminal } from '../../support/agents/terminal.ts';
import { seeds } from '../../support/seeds.ts';
import { unpacked } from '../../support/store/archives.ts';
import { sampleRow } from '../../support/store/sample-rows.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

// The exports of a module cannot be replaced, but those of this copy can.
vi.mock('../../../src/server/comparison/servers.ts', async (original) => ({
  ...(await original<typeof groups>()),
}));

useRepeatableSignatures();
useSynchronousZlib();
afterEach(() => vi.restoreAllMocks());

const SETTINGS = `acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}", agent = "${ROOT}" } }`;
const COMPARE = 'operator raft compare';
const STRAY = DirEntry.of({ Key: 'stray', Value: Buffer.from('only here'), ModifyIndex: 1 });

const nameOf = ({ number }: QuietServer): string => `s${number}`;

function ask(server: QuietServer, method: string, path: string, body?: unknown, token = ROOT) {
  return answerOf(server.agent ?? expect.fail('the server is down'), method, path, { token, body });
}

async function startScene(seed: number) {
  const datacenter = await QuietDatacenter.start(seed, 3, SETTINGS);
  const { simulation, servers } = datacenter;
  await simulation.run(20_000);
  const leader = datacenter.leader() ?? expect.fail('no leader');
  const [odd, asked] = servers.filter((one) => one !== leader) as [QuietServer, QuietServer];

  async function run(line: string, token = ROOT) {
    const unused = () => expect.fail('the command needs no stream');
    const request: CommandClient['request'] = async ({ method, path }) => {
      const { status, text } = await ask(asked, method, path, undefined, token);
      return { status, headers: {}, body: Buffer.from(text) };
    };
    const client = { request, stream: unused, upload: unused, close: () => {} };
    const terminal = { ...createMemoryTerminal(), connect: () => client };
    const { world } = asked.host;
    const commands = [compareCommand(world), ...statusCommands(world.disk)];
    const ended = runCommandLine('mobius', commands, line.split(' '), terminal);
    const exit = await simulation.settle(ended, 5 * MINUTE_MS);
    return { exit, text: terminal.stdout() + terminal.stderr() };
  }

  /** The state machine shows itself by taking a snapshot. */
  async function storeOf(server: QuietServer) {
    const freeze = vi.spyOn(Fsm.prototype, 'freeze');
    await simulation.settle(ask(server, 'GET', '/v1/snapshot?stale'));
    return (freeze.mock.contexts.at(-1) as Fsm).store;
  }

  async function plant<Row>(server: QuietServer, table: Table<Row>, row: Row): Promise<void> {
    const store = await storeOf(server);
    store.apply(0, (tx) => tx.put(table, row));
    store.publish();
  }

  /** Writes new keys during `work`, and expects all acknowledged ones on each server afterwards. */
  async function underWrites(work: () => Promise<void>): Promise<void> {
    const acknowledged: string[] = [];
    let isOver = false;
    const write = async (writer: string) => {
      for (let number = 0; !isOver; number++) {
        const key = `${writer}/${number}`;
        if ((await ask(leader, 'PUT', `/v1/kv/${key}`, 'x')).status === 200) acknowledged.push(key);
        await pause(leader.host.world.clock, 20);
      }
    };
    const writing = Promise.all(['a', 'b'].map(write));
    await work();
    isOver = true;
    await simulation.settle(writing);
    await simulation.run(1_000);
    expect(acknowledged.length).toBeGreaterThan(2);
    for (const server of servers) {
      const view = (await storeOf(server)).view();
      expect(acknowledged.filter((key) => view.first(kvsTable, key) === undefined)).toEqual([]);
    }
  }

  return { datacenter, simulation, leader, odd, asked, run, plant, underWrites };
}

const outcome = (exit: number, text: string) => ({ exit, text: expect.stringContaining(text) });
const EQUAL = outcome(0, 'All 3 servers hold the same data.');

describe.each(seeds([1, 2]))('seed %i', { timeout: 600_000 }, (seed) => {
  it('a record of each table is found and repaired under writes', async () => {
    const { odd, run, plant, underWrites } = await startScene(seed);
    await underWrites(async () => {
      for (const { table } of COMPARED_TABLES) {
        await plant(odd, table, sampleRow(table));
        expect(await run(COMPARE)).toEqual(outcome(2, `different in ${table.name}\n`));
        expect(await run(`${COMPARE} -repair=${nameOf(odd)} -yes`)).toEqual(EQUAL);
      }
    });
  });

  it('the status names a difference unasked, and the repair outlasts a crash', async () => {
    const { datacenter, simulation, leader, odd, run, plant } = await startScene(seed);
    await plant(odd, kvsTable, STRAY);
    await simulation.run(10 * MINUTE_MS);
    expect((await run('status')).text).toContain(
      `The data of ${nameOf(odd)} in dc1 differ from those of ${nameOf(leader)}, in kvs.`,
    );
    expect((await run('status -json')).text).toContain('server.data-differs');
    const metrics = await simulation.settle(ask(leader, 'GET', '/v1/agent/metrics'));
    expect(JSON.parse(metrics.text).Gauges).toContainEqual({
      Name: expect.stringContaining('store.differs'),
      Labels: { server: nameOf(odd), table: 'kvs' },
      Value: 1,
    });
    const repair = `${COMPARE} -repair=${nameOf(odd)}`;
    expect(await run(`${repair} -plan`)).toEqual(outcome(0, 'stray'));
    expect(await run(repair)).toEqual(outcome(1, 'Add -yes'));
    expect(await run(`${COMPARE} -records`)).toEqual(outcome(2, `only on ${nameOf(odd)}`));

    const [path = ''] = /\/data\/\S+/.exec((await run(`${repair} -yes`)).text) ?? [];
    expect((await run('status')).text).not.toContain('differ');
    await datacenter.stop(odd, 'kill -9');
    expect(await run(COMPARE)).toEqual(outcome(3, 'not compared'));
    await datacenter.startAgain(odd);
    await datacenter.allVote(MINUTE_MS);
    expect(await run(COMPARE)).toEqual(EQUAL);
    expect(await run(`${repair} -yes`)).toEqual(outcome(0, 'Nothing was changed'));
    const kept = await unpacked(await simulation.settle(odd.host.world.disk.readFile(path)));
    expect(Buffer.from(kept.state).includes('only here')).toBe(true);
  });

  it('a server that sends no hashes is compared unasked, by few snapshots', async () => {
    const { simulation, odd, run, plant } = await startScene(seed);
    const { listGroup } = groups;
    vi.spyOn(groups, 'listGroup').mockImplementation((raft, members) =>
      listGroup(raft, members).map((server) =>
        server.node === nameOf(odd)
          ? { ...server, program: 'earlier', sendsHashes: false }
          : server,
      ),
    );
    await plant(odd, kvsTable, STRAY);
    const snapshots = vi.spyOn(Fsm.prototype, 'restore');
    await simulation.run(4 * MINUTE_MS);
    expect((await run('status')).text).toContain(`The data of ${nameOf(odd)} in dc1 differ`);
    expect(snapshots).toHaveBeenCalledOnce();
    expect(await run(COMPARE)).toEqual(outcome(2, 'Upgrade it to this release, and then run'));
  });

  it('the operator chooses if the leader is the odd one, or there is no majority', async () => {
    const { datacenter, leader, odd, asked, run, plant, underWrites } = await startScene(seed);
    const repair = (server: QuietServer) => `${COMPARE} -yes -repair=${nameOf(server)}`;
    await underWrites(async () => {
      await plant(leader, kvsTable, STRAY);
      expect(await run(repair(leader))).toEqual(outcome(1, 'is not among the majority'));
      await plant(odd, kvsTable, { ...STRAY, Flags: 1n });
      expect(await run(repair(odd))).toEqual(outcome(1, 'No majority'));
      expect((await run(`${repair(odd)} -from=${nameOf(asked)}`)).exit).toBe(2);
      expect(await run(`${repair(leader)} -from=${nameOf(asked)}`)).toEqual(EQUAL);
    });
    expect(datacenter.leader()).toBe(asked);
  });

  it('a new server is compared soon, and records need the right to a snapshot', async () => {
    const { datacenter, simulation, leader, odd, run, plant } = await startScene(seed);
    const put = (path: string, body: object) => simulation.settle(ask(leader, 'PUT', path, body));
    await put('/v1/acl/policy', { Name: 'ops', Rules: 'operator = "write"' });
    const { SecretID } = JSON.parse(
      (await put('/v1/acl/token', { Policies: [{ Name: 'ops' }] })).text,
    );
    const added = datacenter.add();
    await datacenter.startAgain(added);
    await simulation.run(3_000);
    await plant(added, kvsTable, STRAY);
    await simulation.run(20_000);
    expect((await run('status')).text).toContain('The data of s4');
    expect(await run(`${COMPARE} -json`, SecretID)).toEqual({
      exit: 2,
      text: expect.not.stringContaining('stray'),
    });
    for (const flags of ['-records', `-yes -repair=s4 -from=${nameOf(odd)}`]) {
      expect(await run(`${COMPARE} ${flags}`, SecretID)).toEqual(outcome(1, 'acl'));
    }
    expect((await run(COMPARE, 'anonymous')).exit).toBe(1);
  });
});
