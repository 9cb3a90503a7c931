/** Goal: a command that takes access away from a site, or from one of its hosts, says what access stays. */

import { expect, test } from 'vitest';
import type { CommandClient } from '../../../src/cli/command.ts';
import { kvShareCommands } from '../../../src/cli/commands/kv-share.ts';
import { runCommandLine } from '../../../src/cli/run.ts';
import { createMemoryTerminal } from '../../support/agents/terminal.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { commandClient } from '../everything/simulated/commands.ts';
import { PATH, SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

test('the plans of expel and rotate in a site name the key of that site', LONG, async () => {
  const scene = await SiteScene.of(1);
  const shop = await scene.site('shop');
  const remedy = expect.stringContaining('run "mobius federation remove -replace shop" in hub');
  await scene.eventually(async () => {
    expect((await scene.own(shop, 'PUT', `${PATH}/rotate?plan`)).NotReplaced).toContainEqual(
      remedy,
    );
  });
  const expel = await shop.ask(await scene.tokenOf(shop), 'PUT', `${PATH}/expel?plan&name=shop-1`);
  expect(JSON.parse(expel.text).Secrets).toContainEqual(remedy);
  expect((await scene.json(scene.hub, 'PUT', `${PATH}/rotate?plan`)).NotReplaced).toEqual([]);
});

test('kv unshare names the shares by which the keys are still replicated', LONG, async () => {
  const scene = await SiteScene.of(1);
  const { hub, simulation } = scene;
  await scene.site('shop');
  const run = async (line: string): Promise<string> => {
    const connect = (): CommandClient => commandClient(hub.client(scene.token));
    const terminal = { ...createMemoryTerminal(), connect };
    const commands = kvShareCommands(hub.host.world);
    const exit = runCommandLine('mobius', commands, line.split(' '), terminal);
    expect(await simulation.settle(exit), terminal.stderr()).toBe(0);
    return terminal.stdout();
  };
  for (const prefix of ['prices/', 'prices/cost/', 'prices/cost/milk/', 'offers/'])
    await run(`kv share ${prefix} shop`);
  expect(await run('kv unshare prices/cost/ shop')).toMatch(
    /still replicated in shop.\n.*\n {2}prices\/ \(0 keys\) with shop\n {2}prices\/cost\/milk\/ \(0 keys\) with shop\n$/,
  );
  expect(await run('kv unshare prices/')).toMatch(
    /away:\n {2}prices\/cost\/milk\/ \(0 keys\) with shop\n$/,
  );
  // No share has this very prefix any more, and yet keys under it still go to the site.
  for (const line of ['kv unshare prices/', 'kv unshare -if-exists prices/']) {
    const { text } = await scene.run(hub, line);
    expect(text).toContain('away:\n  prices/cost/milk/ (0 keys) with shop\n');
  }
  expect(await run('kv unshare prices/cost/milk/ shop')).toContain('is no longer shared with shop');
});
