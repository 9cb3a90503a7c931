/** Goal: a test replays every recorded run of Consul's command line, or has a reason here. */

import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connectEnvoyCommand } from '../../src/cli/commands/connect-envoy.ts';
import { localCommands } from '../../src/cli/commands/local.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { type BoxedServer, startBoxedServer } from '../replay/in-process.ts';
import { readRecordedRun, runLine } from '../support/agents/terminal.ts';

const world = createNodeWorld();
let server: BoxedServer;
beforeAll(async () => {
  server = await startBoxedServer();
  const body = JSON.stringify({ Name: 'front', Port: 1, Connect: { SidecarService: {} } });
  const path = `${server.target.baseUrl}/v1/agent/service/register`;
  await fetch(path, { method: 'PUT', body });
});
afterAll(() => server.close());

/** Runs with another result here, or with a different one each time. */
const OTHERWISE: Readonly<Record<string, string>> = {
  'agent-client-banner': 'the log of an agent begins with its settings in other words',
  'agent-server-banner': 'the same',
  'catalog-services-tags-more': 'as catalog-services-tags, with more services',
  'connect-envoy-bootstrap-mesh-gateway': 'that form is not taken by the Envoys of today',
  'connect-envoy-bootstrap-sidecar': 'the same',
  'connect-envoy-no-binary': 'the way out is named too',
  'connect-envoy-registered-gateway': 'replayed as an exchange of the HTTP API',
  'debug-files': 'output of tar; the archive is the same, with a slash behind its folder',
  exec: 'as exec-verbose, with less said',
  'exec-disabled': 'as exec on no node',
  'exec-node-none': 'as exec on no node',
  'join-refused': 'the port is named too, as by newer versions',
  keygen: 'a random key',
  'keyring-no-args': 'what is missing is said before the usage',
  lock: 'the program writes to the terminal itself',
  'lock-env': 'the same',
  monitor: 'lines of the moment',
  'snapshot-inspect': 'shown with the records of this very snapshot in test/cli/snapshot.test.ts',
  'snapshot-inspect-bad': 'Consul crashes',
  'snapshot-inspect-json': 'there is such a flag here, as in newer versions',
  version: 'the program has its own name',
  'version-flag': 'the same',
  'version-json': 'the same, as a field more',
  'watch-handler': 'runs until it is killed',
  'watch-services': 'as watch-nodes',
};

const USAGE = '[usage text of the command follows here]';

it.each(['connect-envoy-unknown-sidecar', 'version-bad-format', 'unknown-command', 'usage'])(
  '%s',
  async (name) => {
    const environment = { CONSUL_HTTP_ADDR: server.target.baseUrl, PATH: '' };
    const commands = [connectEnvoyCommand(world), ...localCommands(world.random)];
    const { command, exit, stdout, stderr } = readRecordedRun(name);
    const seen = await runLine(commands, command, environment);
    const shown = seen.stderr.replace(/(Unknown command: [\s\S]*?\n\n)?Usage: [\s\S]*/, USAGE);
    expect({ ...seen, stderr: shown }).toEqual({ exit, stdout, stderr: stderr.trimEnd() });
  },
);

it('includes all recorded runs', () => {
  const folder = fileURLToPath(new URL('../', import.meta.url));
  const tests = ['acl', 'cli', 'config', 'replay', 'wire/tls', 'actors/gateway'].flatMap((name) =>
    readdirSync(`${folder}${name}`)
      .filter((file) => file.endsWith('.test.ts'))
      .map((file) => readFileSync(`${folder}${name}/${file}`, 'utf8')),
  );
  const said = tests.join('\n');
  const isReplayed = (name: string): boolean => new RegExp(`['"\`]${name}['"\`]`).test(said);
  const recorded = readdirSync(`${folder}vectors/cli`).map((file) => file.replace(/\.txt$/, ''));
  const open = recorded.filter((name) => OTHERWISE[name] === undefined && !isReplayed(name));
  expect(open).toEqual([]);
  expect(Object.keys(OTHERWISE).filter((name) => !recorded.includes(name))).toEqual([]);
});
