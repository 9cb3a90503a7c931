/** Finds the Envoy binary that a command runs. */

import type { Flags } from '../config/flag-syntax.ts';
import { findEnvoy } from '../mesh/envoy/program.ts';
import type { Disk } from '../world/world.ts';
import type { Terminal } from './command.ts';
import { refusal } from './gateway-flags.ts';

/** Uses `-envoy-binary`, else searches the PATH. Rejects with a remedy if there is none. */
export async function namedEnvoy(flags: Flags, terminal: Terminal, disk: Disk): Promise<string> {
  const path = terminal.environment['PATH'] ?? '';
  const found = flags.string('envoy-binary') || (await findEnvoy(path, disk));
  if (found) return found;
  throw refusal(
    "Couldn't find envoy binary: there is none on the PATH. Name one with -envoy-binary, or use " +
      'the built-in gateway, which needs none',
  );
}
