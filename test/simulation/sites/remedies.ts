/** Follows the remedies of `mobius status` as they are printed, and sees their problems end. */

import { expect } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { noteCured } from '../../support/problem-tests/seen.ts';
import type { SiteScene } from './scene.ts';

export interface Following {
  /** The host that the remedy names; the hub's first server unless given. */
  readonly on?: InvitedHost;
  /** The management token of a site. */
  readonly token?: string;
  /** The positions of the commands to run, among those of the remedy; the first unless given. */
  readonly commands?: readonly number[];
  /** What the operator writes in place of each placeholder. */
  readonly values?: Readonly<Record<string, string>>;
  /** Set if the command asks before it acts. */
  readonly confirms?: true;
  /** What the remedy asks for before its commands. */
  readonly first?: () => Promise<unknown>;
  /** What it asks for after them. It gets their output. */
  readonly afterwards?: (output: string) => Promise<unknown>;
}

const PATIENCE_MS = 2 * MINUTE_MS;

/** Waits until the status at the hub has a problem with this key, or until it has none. */
async function until(scene: SiteScene, key: string, wanted: 'shown' | 'gone') {
  const endMs = scene.simulation.nowMs + PATIENCE_MS;
  for (;;) {
    const { Problems }: Overview = await scene.json(scene.hub, 'GET', '/v1/overview');
    const problem = Problems.find(({ Key }) => Key === key);
    if ((problem ? 'shown' : 'gone') === wanted) return problem;
    if (scene.simulation.nowMs > endMs)
      expect.fail(`${key} is not ${wanted}: ${Problems.map(({ Key }) => Key).join(' ')}`);
    await scene.simulation.run(3 * SECOND_MS);
  }
}

/** Waits until the status at the hub has the problem, follows its remedy, and waits until it is gone. */
export async function cure(scene: SiteScene, key: string, how: Following = {}): Promise<void> {
  const { on = scene.hub, token, commands = [0], values = {} } = how;
  const problem = await until(scene, key, 'shown');
  await how.first?.();
  const printed = [...(problem?.Remedy ?? '').matchAll(/"mobius ([^"]+)"/g)];
  let output = '';
  for (const at of commands) {
    const filled =
      printed[at]?.[1]?.replace(/\b[A-Z_]{2,}\b/g, (word) => values[word] ?? word) ?? '';
    const line = how.confirms ? filled.replace(/^\S+ \S+/, '$& -yes') : filled;
    const { exit, text } = await scene.run(on, line, token);
    expect(exit, `${line}: ${text}`).toBe(0);
    output += text;
  }
  await how.afterwards?.(output);
  await until(scene, key, 'gone');
  noteCured(problem?.Kind ?? '');
}
