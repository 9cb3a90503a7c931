/**
 * Clients and tools that are often used with Consul, in their usual setup: the clients for Python,
 * and consul-template. They get the same results from our agent as from a real Consul.
 */

import { execFile, spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Agent, type Maker, MixedDatacenter } from '../mixed-datacenter.ts';
import { consulPeer, goProgram, type Peer, pathOr, pythonPackages } from '../peers/find.ts';
import { figure, killProgram, startCommand, temporaryFolder, until } from '../program.ts';
import { createPythonEnvironment } from './python-environment.ts';

const TOUR = fileURLToPath(new URL('../peers/python/tour.py', import.meta.url));
const LIMIT_MS = 120_000;
const CONSUL = pathOr('tools beside a real Consul', consulPeer());
const MAKERS: readonly Maker[] = CONSUL === null ? ['mobius'] : ['mobius', 'consul'];

const PYTHON_CLIENTS: readonly (readonly [string, Peer])[] = [
  ['py-consul', pythonPackages('py-consul==1.8.0')],
  ['python-consul', pythonPackages('python-consul==1.1.0')],
];
const TEMPLATE = pathOr(
  'consul-template',
  goProgram('github.com/hashicorp/consul-template@v0.41.1', 'consul-template'),
);

const temporary = temporaryFolder();
let datacenters: readonly MixedDatacenter[] = [];
let agents: readonly Agent[] = [];
beforeAll(async () => {
  datacenters = await Promise.all(
    MAKERS.map((maker, at) =>
      MixedDatacenter.start({
        consul: CONSUL ?? '',
        subnet: 62 + at,
        servers: [maker],
        clients: [],
        security: 'open',
      }),
    ),
  );
  agents = datacenters.flatMap(({ servers }) => servers);
}, LIMIT_MS);
afterAll(async () => {
  await Promise.all(datacenters.map((datacenter) => datacenter.stop()));
  temporary.remove();
});

/** The text without the address and name of the agent. */
function withoutPlace(text: string, { address, name }: Agent): string {
  return text.replaceAll(address, '<address>').replaceAll(name, '<node>');
}

function expectSame(seen: readonly string[]): void {
  for (const other of seen.slice(1)) expect(seen[0]).toBe(other);
}

describe('clients for Python', () => {
  test.each(PYTHON_CLIENTS)('%s', { timeout: LIMIT_MS }, async (name, peer) => {
    const packages = pathOr(name, peer);
    if (packages === null) return;
    const seen = await Promise.all(
      agents.map(async (agent) => {
        const env = createPythonEnvironment(packages, agent.address);
        const out = await new Promise<string>((resolve, reject) => {
          execFile('python3', [TOUR, agent.address], { env, timeout: LIMIT_MS }, (error, text) =>
            error === null ? resolve(text) : reject(error),
          );
        });
        return withoutPlace(out, agent);
      }),
    );
    const steps = (seen[0] ?? '').trim().split('\n');
    figure(`${name}: ${steps.length} steps, on ${MAKERS.join(' and ')}`);
    // One step looks for a session that does not exist.
    expect(steps.filter((line) => /Error|Exception|NotFound/.test(line))).toHaveLength(1);
    expectSame(seen);
  });
});

const PAGE = `key={{ key "tpl/name" }} default={{ keyOrDefault "tpl/none" "fallback" }}
{{ range ls "tpl/list" }}ls {{ .Key }}={{ .Value }}
{{ end }}{{ range tree "tpl" }}tree {{ .Key }}
{{ end }}{{ range datacenters }}dc {{ . }}
{{ end }}{{ range services }}service {{ .Name }} {{ .Tags | join "," }}
{{ end }}{{ range service "web" }}web {{ .ID }} {{ .Address }}:{{ .Port }} {{ .Status }}
{{ end }}{{ range service "v1.web|any" }}tagged {{ .ID }}
{{ end }}{{ with node }}{{ .Node.Node }}{{ range .Services }} {{ .Service }}{{ end }}{{ end }}
{{ range nodes }}node {{ .Node }} {{ end }}
`;

// Each query of the page has a watch of its own, and the page is rendered after any of them, so a
// change has arrived only when all queries that it touches show it.
const FIRST_PAGE = /service web [\s\S]*web web .* passing[\s\S]*tagged web\n.* consul web\n/;
const SECOND_PAGE = /second[\s\S]*web web2 [\s\S]*tagged web2\n.* consul web web\n/;

describe.skipIf(TEMPLATE === null)('consul-template', () => {
  test('renders, and follows changes', { timeout: LIMIT_MS }, async () => {
    const template = join(temporary.path, 'page.tpl');
    writeFileSync(template, PAGE);
    const seen = await Promise.all(
      agents.map(async (agent) => {
        const page = join(temporary.path, `page-${agent.maker}`);
        const shown = (): string => (existsSync(page) ? readFileSync(page, 'utf8') : '');
        await agent.put('/v1/kv/tpl/name', 'first');
        await agent.put('/v1/kv/tpl/list/a', '1');
        const web = { Name: 'web', Tags: ['v1'], Port: 80, Address: agent.address };
        await agent.put('/v1/agent/service/register', web);
        const args = [`-consul-addr=${agent.address}:8500`, `-template=${template}:${page}`];
        const program = startCommand(TEMPLATE ?? '', args);
        try {
          const limit = LIMIT_MS / 4;
          await until('the page is rendered', limit, () => FIRST_PAGE.test(shown()));
          const before = shown();
          await agent.put('/v1/kv/tpl/name', 'second');
          await agent.put('/v1/agent/service/register', { ...web, ID: 'web2', Name: 'web' });
          await until('the page follows', limit, () => SECOND_PAGE.test(shown()));
          return withoutPlace(`${before}---\n${shown()}`, agent);
        } finally {
          await killProgram(program);
        }
      }),
    );
    const version = spawnSync(TEMPLATE ?? '', ['-version'], { encoding: 'utf8' });
    figure(`${version.stderr.trim() || version.stdout.trim()}: ${MAKERS.join(' and ')}`);
    expectSame(seen);
  });
});
