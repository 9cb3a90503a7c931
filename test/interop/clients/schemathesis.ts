/**
 * `npm run fuzz:api -- --examples 50 --seed 1`: Schemathesis makes requests from the OpenAPI
 * document. Each goes to a server of mobius and one of Consul, both started here on loopback. The
 * run fails if only mobius answers 500, or if an answer of mobius does not fit the document.
 * Consul has no status but 500 for causes such as an unknown datacenter. Where it lacks the route or
 * ignores the parameter, such a 500 is listed, but does not fail the run.
 * `CONSUL_BIN` should be 1.9.1, whose statuses mobius keeps: later versions changed some to 400 or 404.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import type { Recording } from '../../replay/recording.ts';
import * as lone from '../lone-server.ts';
import { consulPeer, pathOr, pythonPackages } from '../peers/find.ts';
import { killProgram, startCommand } from '../program.ts';

/** Writes that make a server dial an address, stop, or leave its cluster; and endless answers. */
const LEFT_OUT = [
  '^/v1/agent/(expose|reach|join|leave|force-leave|reload|token|(check|service)/register|monitor|metrics/stream)',
  '^/v1/acl/(auth-method($|/)|login)',
  '^/v1/connect/ca/configuration',
  '^/v1/operator/(backups|federation|primary-join|keyring|raft/(peer|transfer-leader))',
  '^/v1/(federation/explain|peering/|snapshot|watch)',
].join('|');
const TOKEN = '5ec2e700-0000-4000-8000-00000000000a';
const [OURS, THEIRS] = [1, 2];
const ANSWER_MS = 5_000;

const { values } = parseArgs({
  options: { examples: { type: 'string', default: '50' }, seed: { type: 'string', default: '1' } },
});
const packages = pathOr('Schemathesis', pythonPackages('schemathesis==4.32.5'));
const consulPath = pathOr('Schemathesis', consulPeer());
if (packages === null || consulPath === null) process.exit(1);

const SETTINGS = {
  acl: { enabled: true, default_policy: 'allow', tokens: { master: TOKEN } },
  connect: { enabled: true },
  default_query_time: '20ms',
  max_query_time: '20ms',
  disable_update_check: true,
  disable_remote_exec: true,
};

/** The status is 504 if there is no answer, as for a list of events that blocks. */
async function forward(
  host: number,
  { method, url: path, headers }: IncomingMessage,
  body: Buffer,
) {
  try {
    const signal = AbortSignal.timeout(ANSWER_MS);
    const own = {
      ...headers,
      host: 'localhost',
      'accept-encoding': 'identity',
      'x-consul-token': TOKEN,
    };
    const sent = request(lone.url(host, ''), { method, path, headers: own, signal }).end(body);
    const [answer] = (await once(sent, 'response')) as [IncomingMessage];
    const type = answer.headers['content-type'];
    return { status: answer.statusCode ?? 0, type, body: await buffer(answer) };
  } catch {
    return { status: 504, type: undefined, body: Buffer.alloc(0) };
  }
}

const findings = new Map<string, { readonly cause: string; readonly text: string }>();
/** The words of an error, up to the first value that it quotes. Of a list of errors, the first. */
const causeOf = (body: unknown): string =>
  /^(?:\d+ errors? occurred:\s+\* )?([a-z ]*)/i.exec(String(body))?.[1] ?? '';
const RECORDINGS = new URL('../../vectors/http/', import.meta.url);
/** Begins with the recorded ones: with ACLs, Consul hides some causes behind a 403 for every token. */
const consulsCauses = new Set(
  readdirSync(RECORDINGS).flatMap((file) => {
    const { exchanges }: Recording = JSON.parse(readFileSync(new URL(file, RECORDINGS), 'utf8'));
    const failed = exchanges.filter(({ response }) => response.status === 500);
    return failed.map(({ response }) => causeOf(response.body));
  }),
);
const counts = { requests: 0, failedInBoth: 0, unanswered: 0 };
const relay = createServer(async (asked, response) => {
  const body = await buffer(asked);
  if (new RegExp(LEFT_OUT).test(asked.url ?? '')) return void response.writeHead(404).end();
  const [ours, theirs] = await Promise.all([
    forward(OURS, asked, body),
    forward(THEIRS, asked, body),
  ]);
  counts.requests += 1;
  if (ours.status === 504) counts.unanswered += 1;
  if (theirs.status === 500) consulsCauses.add(causeOf(theirs.body));
  // Consul drops the connection when a handler panics.
  if (ours.status === 500 && theirs.status >= 500) counts.failedInBoth += 1;
  else if (ours.status === 500) {
    const kind = `${asked.method} ${asked.url?.split(/[/?]/, 4).join('/')} ${ours.body.subarray(0, 12)}`;
    const shown = [asked.url, body, ours.body, `Consul: ${theirs.status} ${theirs.body}`];
    const text = `${asked.method} ${shown.map((one) => String(one).slice(0, 300)).join('\n  ')}`;
    findings.set(kind, { cause: causeOf(ours.body), text });
  }
  response.writeHead(ours.status, ours.type ? { 'Content-Type': ours.type } : {}).end(ours.body);
});

const configOf = (host: number) => lone.withConfig(lone.serverConfig(host, SETTINGS));
process.env['CHECKPOINT_DISABLE'] = '1';
lone.start(configOf(OURS));
const consul = startCommand(consulPath, configOf(THEIRS));
try {
  await Promise.all([
    lone.leads(OURS),
    lone.leads(THEIRS),
    once(relay.listen(0, '127.0.0.1'), 'listening'),
  ]);
  const document = `http://127.0.0.1:${(relay.address() as AddressInfo).port}/v1/openapi.json`;
  const args = [
    ...['-m', 'schemathesis.cli', 'run', document, '--exclude-path-regex', LEFT_OUT],
    ...['--checks', 'response_schema_conformance', '--phases', 'fuzzing', '--no-shrink'],
    ...['--max-examples', values.examples, '--seed', values.seed],
    ...['--generation-database', 'none', '--suppress-health-check', 'all'],
  ];
  const env = { ...process.env, PYTHONPATH: packages };
  const [code] = await once(
    spawn('python3', args, { env, cwd: lone.folder, stdio: 'inherit' }),
    'exit',
  );
  const all = [...findings.values()];
  const unknown = all.filter(({ cause }) => cause === '' || !consulsCauses.has(cause));
  console.log(counts, `${all.length} kinds of 500 that Consul does not give for that request`);
  for (const { text } of all) console.log(text);
  console.log(`${unknown.length} of them have a cause for which Consul never gave a 500`);
  for (const { text } of unknown) console.log(text);
  process.exitCode = code === 0 && unknown.length === 0 ? 0 : 1;
} finally {
  relay.close();
  await Promise.all([lone.endAll(), killProgram(consul)]);
  lone.removeFolder();
}
