/**
 * `on-node.ts 26 COMMAND …` runs a command with that line of Node first on the PATH, which it installs from
 * conda-forge. If that Node cannot be had, it says so, and runs the command with the present one.
 */

import { spawnSync } from 'node:child_process';
import { mkdirSync, renameSync, symlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { nodePeer } from '../interop/peers/find.ts';

const [major = '', program = '', ...words] = process.argv.slice(2);

/** The directories to put before the PATH. */
function findNode(): readonly string[] {
  if (process.version.startsWith(`v${major}.`)) return [];
  const peer = nodePeer(Number(major));
  if ('missing' in peer) {
    console.log(`Node ${major} is missing, so this ran on ${process.version}: ${peer.missing}`);
    return [];
  }
  // Tests that start "node" get the same one, but not the openssl that conda puts beside it.
  const alone = join(peer.path, '../../only-node');
  mkdirSync(alone, { recursive: true });
  // Another step may be using the link, so it is replaced in one step.
  const link = join(alone, `node.${process.pid}`);
  symlinkSync(peer.path, link);
  renameSync(link, join(alone, 'node'));
  console.log(`Node ${major} runs this step.`);
  return [alone];
}

const PATH = [...findNode(), process.env['PATH']].join(delimiter);
const { status, error } = spawnSync(program, words, {
  stdio: 'inherit',
  env: { ...process.env, PATH },
});
if (error) throw new Error(`${program} cannot be started`, { cause: error });
process.exitCode = status ?? 1;
