/** Goal: a command that is repeated, or that misses an answer, destroys nothing and locks nobody out. */

import { expect, test } from 'vitest';
import {
  useRepeatableSignatures,
  useSynchronousAge,
  useSynchronousZlib,
} from '../../support/world/repeatable.ts';
import { buildByHand, buildEmptiedPrimary, buildFederation, type Stage } from './sweep/stages.ts';
import { type Failure, type Step, StepWatch } from './sweep/steps.ts';
import { insistOnLine, runLine } from './sweep/trial.ts';

useRepeatableSignatures();
useSynchronousZlib();
useSynchronousAge();

function failAt(stage: Stage, failure: Failure, step: Omit<Step, 'phase'>): StepWatch {
  return new StepWatch(stage, { failure, step: { phase: 0, ...step } });
}

test('a lost answer names the silent server, and that of a rotation leaves a working token', async () => {
  const stage = await buildFederation('', 'client');
  const lose = (name: string, earlier: number, line: string) =>
    failAt(stage, 'lost answer', { kind: 'rpc', host: 'hub-1', name, earlier }).during(() =>
      runLine(stage, line),
    );
  expect((await lose('KVS.Apply', 0, 'kv put a b')).stderr).toContain(
    '(rpc error making call: EOF)\nThe change may have been made: the server hub-1 of hub has not',
  );
  expect((await runLine(stage, 'kv put -token=wrong a b')).stderr).not.toContain('may have');
  const rotate = 'federation rotate -yes -tokens';
  expect((await lose('Secrets.Rotate', 0, rotate)).stderr).not.toContain('may have');

  const standby = /with the token (\S+),/.exec(
    (await lose('Secrets.Rotate', 1, rotate)).stderr,
  )?.[1];
  await stage.simulation.run(60_000);
  expect((await runLine(stage, 'acl token list')).stderr).toContain('ACL not found');
  const { stdout, stderr } = await runLine(stage, `${rotate} -token=${standby}`);
  expect(stderr).toBe('');
  const management = /The new management token: (\S+)/.exec(stdout)?.[1];
  const tokens = await runLine(stage, `acl token list -token=${management}`);
  // The second run has deleted its own standby token, and names only the first as not replaced.
  expect(tokens.stdout.match(/Standby/g)).toHaveLength(1);
  expect(new Set(stdout.match(/\S+ Standby/g)).size).toBe(1);
});

test('a write that a secondary forwards names the primary whose answer is lost', async () => {
  const stage = await buildByHand();
  await insistOnLine(stage, 'intention create web db');
  await insistOnLine(stage, 'intention get web db');
  const step = { kind: 'rpc', host: 's1-0', name: 'Intention.Apply', earlier: 0 } as const;
  const watch = failAt(stage, 'lost answer', step);
  expect(await watch.during(() => runLine(stage, 'intention delete web db'))).toMatchObject({
    exit: 1,
    stderr: expect.stringMatching(
      /EOF\)\nThe change may have been made: the server s1-0\S* of east has not confirmed it/,
    ),
  });
  // The doubt is justified: the primary has deleted the intention.
  const atPrimary = stage.connect(stage.nodes[0] ?? expect.fail('the stage has no primary'));
  const listing = atPrimary.expectOk({ method: 'GET', path: '/v1/connect/intentions' });
  expect(JSON.parse((await stage.simulation.settle(listing)).body.toString())).toEqual([]);
});

test('a recovery key is replaced only on request, and a site gets no other hub than the named one', async () => {
  const stage = await buildFederation('backup west', 'client');
  const line = 'backup to -recovery-key=/hub.key west';
  await insistOnLine(stage, line);
  await stage.simulation.settle(stage.desk.world.disk.rename('/hub.key', '/safe.key'));
  expect(await runLine(stage, line)).toMatchObject({
    exit: 0,
    stderr: expect.stringContaining('keeps its recovery key'),
  });
  expect((await runLine(stage, 'backup key')).stderr).toContain('add -replace-key');
  expect(stage.desk.disk.files).toEqual(['/safe.key']);
  expect((await runLine(stage, 'backup key -replace-key')).stdout).toContain('It replaces');

  expect(await runLine(stage, 'federation invite shop')).toMatchObject({
    exit: 1,
    stdout: '',
    stderr: expect.stringMatching(
      /invite -trusted shop .*every token.*\n.*invite -untrusted shop /,
    ),
  });
  const invite = (hub: string) =>
    runLine(stage, `federation invite -untrusted -datacenter=${hub} shop`);
  expect((await invite('west')).stderr).toContain('west cannot be the hub of a new site');
  expect((await runLine(stage, 'federation invitations')).stdout).not.toContain('shop');
  expect((await invite('hub')).stderr).toContain('Its hub will be hub.');
});

test('join-primary agrees to losses that are not known only with -force', async () => {
  const stage = await buildEmptiedPrimary();
  const step = { kind: 'rpc', host: 's1-0', name: 'ACL.PolicyList', earlier: 0 } as const;
  await failAt(stage, 'lasting error', step).during(async () => {
    await stage.prelude();
    expect(await runLine(stage, 'operator join-primary east')).toMatchObject({
      exit: 1,
      stderr: expect.stringMatching(/^Not checked: .*Nothing was changed.*\n.* -force east/),
    });
    expect((await runLine(stage, 'operator join-primary')).stdout).toMatch(/^Stopped/);
    const joined = await runLine(stage, 'operator join-primary -force east');
    expect(joined.stdout).toMatch(/^Joined/);
    const wayBack = /snapshot restore (\S+)/.exec(joined.stderr)?.[1];
    expect((await runLine(stage, `snapshot decode ${wayBack}`)).stdout).toContain('payroll');
  });
});
