/** `exec`: runs a program on all nodes that allow it, and shows its output. */

import { followJob, type JobCounts, type JobNews } from '../../agent/exec/follow-job.ts';
import { DEFAULT_PREFIX, JOB_KEY, type Job, REMOTE_EXEC_EVENT } from '../../agent/exec/protocol.ts';
import { joinKey, KvClient } from '../../agent/locks/kv-client.ts';
import { openSession, type Session, type SessionOptions } from '../../agent/locks/session.ts';
import { textOf } from '../../base/errors/text.ts';
import { parseGoDuration } from '../../base/go/duration.ts';
import { NS_PER_MS } from '../../base/time.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { compileQuickPattern } from '../../model/pattern.ts';
import { pauseUnless } from '../../world/pause.ts';
import type { World } from '../../world/world.ts';
import {
  AGENT_FLAGS,
  type AgentApi,
  attempt,
  DATACENTER_FLAGS,
  withAgentApi,
} from '../agent-api.ts';
import { tinted } from '../colours.ts';
import { type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { untrustedSites } from '../untrusted-sites.ts';

/** Exit code if a program failed on some node, or a node stopped responding. */
const FAILED_SOMEWHERE = 2;
const SITES_MS = 10_000;
const SESSION_TTL = '15s';
const FILTERS = ['node', 'service', 'tag'] as const;

type ExecWorld = Pick<World, 'clock' | 'disk'>;

/** `onInterrupt`: calls `stop` at an interrupt. */
export function execCommand(world: ExecWorld, onInterrupt: (stop: () => void) => void): Command {
  return {
    path: ['exec'],
    does: 'acts',
    undo: { never: 'the program has run' },
    json: 'prints the output of another program',
    synopsis: 'Runs a program on the nodes of a datacenter',
    group: 'Operate',
    explanation: `
A node allows it with disable_remote_exec = false. The program then runs as
the user of the agent, for every caller that may write keys and fire events.
Agents of Consul and of mobius run each other's programs.

With - as the program, a script is read from standard input.`,
    examples: ["-service=web 'nginx -s reload'"],
    parameters: '- | PROGRAM...',
    argumentKind: 'verbatim',
    flags: [
      ...AGENT_FLAGS,
      ...DATACENTER_FLAGS,
      { name: 'node', kind: 'string', help: 'Regular expression on node names.' },
      { name: 'service', kind: 'string', help: 'Regular expression on service IDs.' },
      { name: 'tag', kind: 'string', help: 'Regular expression on tags; needs -service.' },
      {
        name: 'prefix',
        kind: 'string',
        help: 'Key prefix under which the job is stored.',
        fallback: DEFAULT_PREFIX,
      },
      { name: 'shell', kind: 'bool', help: 'Run the program by a shell.', fallback: 'true' },
      {
        name: 'wait',
        kind: 'duration',
        help: 'Stop when no node has answered for this time.',
        fallback: '2s',
      },
      {
        name: 'wait-repl',
        kind: 'duration',
        help: 'Time for the job to reach all servers.',
        fallback: '200ms',
      },
      { name: 'verbose', kind: 'bool', help: 'Print each step.' },
    ],
    async run(flags, terminal) {
      const options = { ...waitsOf(flags), job: await jobOf(flags, terminal) };
      refuseFilters(flags);
      const stop = new AbortController();
      onInterrupt(() => stop.abort());
      return withAgentApi(world.disk, (api) =>
        runJob({ api, flags, terminal, world, signal: stop.signal }, options),
      )(flags, terminal);
    },
  };
}

interface Waits {
  readonly quietMs: number;
  readonly replicationMs: number;
}

function waitsOf(flags: Flags): Waits {
  const read = (name: string, fallback: string): number => {
    const text = flags.string(name) ?? fallback;
    const nanoseconds = parseGoDuration(text);
    if (nanoseconds !== null) return nanoseconds / NS_PER_MS;
    throw new CommandError(`invalid value ${JSON.stringify(text)} for flag -${name}: parse error`);
  };
  return { quietMs: read('wait', '2s'), replicationMs: read('wait-repl', '200ms') };
}

async function jobOf(flags: Flags, terminal: Terminal): Promise<Omit<Job, 'Wait'>> {
  const inShell = !flags.has('shell') || flags.bool('shell');
  const Command = flags.rest.join(' ');
  if (Command === '-') {
    if (!inShell) throw new CommandError('Cannot configure -shell=false when reading from stdin');
    const script = await terminal.readInput();
    if (script.length > 0) return { Script: script.toString('base64') };
  } else if (Command !== '') return inShell ? { Command } : { Args: flags.rest };
  throw new UsageError('Must specify a command to execute');
}

function refuseFilters(flags: Flags): void {
  for (const name of FILTERS) {
    try {
      compileQuickPattern(flags.string(name) ?? '');
    } catch (cause) {
      throw new CommandError(`Failed to compile ${name} filter regexp: ${textOf(cause)}`, {
        cause,
      });
    }
  }
  if (flags.string('tag') && !flags.string('service')) {
    throw new CommandError('Cannot provide tag filter without service filter.');
  }
}

interface Call {
  readonly api: AgentApi;
  readonly flags: Flags;
  readonly terminal: Terminal;
  readonly world: ExecWorld;
  readonly signal: AbortSignal;
}

async function runJob(
  call: Call,
  { job, quietMs, replicationMs }: Waits & { readonly job: Omit<Job, 'Wait'> },
): Promise<number> {
  const { api, flags, terminal, world, signal } = call;
  const say = (text: string): void => {
    if (flags.bool('verbose')) terminal.out(`${text}\n`);
  };
  const kv = new KvClient(api.ask);
  const session = await sessionFor(call, say);
  say(`Created remote execution session: ${session.id}`);
  const prefix = flags.string('prefix') ?? DEFAULT_PREFIX;
  const folder = `${joinKey(prefix, session.id)}/`;
  const startedAt = world.clock.monotonic();
  try {
    await attempt('Failed to create job file', async () => {
      const value = Buffer.from(JSON.stringify({ ...job, Wait: quietMs * NS_PER_MS }));
      const key = `${folder}${JOB_KEY}`;
      const written = await kv.write('acquire', { key, value, flags: '0', session: session.id });
      if (!written) throw new Error(`failed to acquire key ${key}`);
    });
    say('Uploaded remote execution spec');
    await pauseUnless(signal, world.clock, replicationMs);
    if (signal.aborted) return 1;
    const event = await fire(call, JSON.stringify({ Prefix: prefix, Session: session.id }));
    say(`Fired remote execution event: ${event}`);
    const tell = (news: JobNews): void => show(news, terminal, say);
    const counts = await attempt('Failed to read results', () =>
      followJob({ kv, clock: world.clock, folder, quietMs, signal, tell }),
    );
    terminal.out(`${counts.finished} / ${counts.acknowledged} node(s) completed / acknowledged\n`);
    say(`Completed in ${((world.clock.monotonic() - startedAt) / 1000).toFixed(2)} seconds`);
    if (counts.acknowledged === 0 && !signal.aborted) await refuseIfSite(api);
    return exitCodeOf(counts);
  } finally {
    // The session ends first: after that, no node can write keys that would never be removed.
    await session.end();
    await kv.deleteTree(folder);
  }
}

/** In a datacenter, a job that no node takes is a success, as with Consul. */
async function refuseIfSite(api: AgentApi): Promise<void> {
  const name = api.datacenter?.toLowerCase();
  if (!name) return;
  const sites = await untrustedSites(api, SITES_MS);
  if ('failure' in sites || !sites.names.includes(name)) return;
  throw new CommandError(
    `No node of the site ${name} has taken the job within -wait. A node runs programs only with disable_remote_exec = false in its own configuration. For a shell there, let the site expose its ssh.`,
  );
}

function exitCodeOf({ acknowledged, finished, failed }: JobCounts): number {
  return failed > 0 || finished < acknowledged ? FAILED_SOMEWHERE : 0;
}

/** A session in another datacenter must belong to a node of that datacenter. */
async function sessionFor(
  { api, flags, terminal, world }: Call,
  say: (text: string) => void,
): Promise<Session> {
  const { Config: own } = await attempt('Error querying Consul agent', () =>
    api.read('GET /v1/agent/self'),
  );
  const datacenter = flags.string('datacenter') ?? '';
  const options = { Behavior: 'delete', TTL: SESSION_TTL } as const;
  const open = (more: Pick<SessionOptions, 'Name' | 'Node' | 'Checks'>): Promise<Session> =>
    openSession(api.ask, world.clock, { ...options, ...more }, (error) =>
      terminal.err(`Session renew failed: ${String(error)}\n`),
    );
  return attempt('Failed to create session', async () => {
    if (datacenter === '' || datacenter === own.Datacenter) return open({ Name: 'Remote Exec' });
    say('Remote exec in foreign datacenter, using Session TTL');
    const [server] = await api.read('GET /v1/health/service/{service}', {
      service: 'consul',
      passing: true,
    });
    if (!server?.Node) throw new Error('Failed to find a server in the remote datacenter');
    const { Node } = server.Node;
    say(`Binding session to remote node ${Node}@${datacenter}`);
    const Name = `Remote Exec via ${own.NodeName}@${own.Datacenter}`;
    return open({ Name, Node, Checks: [] });
  });
}

async function fire({ api, flags }: Call, payload: string): Promise<string> {
  const filters = Object.fromEntries(
    FILTERS.map((name) => [name, flags.string(name) || undefined]),
  );
  const event = await attempt('Failed to fire event', () =>
    api.read('PUT /v1/event/fire/{name}', { ...filters, name: REMOTE_EXEC_EVENT }, payload),
  );
  return event.ID;
}

function show(news: JobNews, terminal: Terminal, say: (text: string) => void): void {
  const { node } = news;
  switch (news.kind) {
    case 'acknowledged':
      say(`==> ${node}: acknowledged`);
      break;
    case 'heartbeat':
      say(`==> ${node}: heartbeat received`);
      break;
    case 'output': {
      const lines = news.output.toString('utf8').split('\n');
      terminal.out(
        `${lines
          .map((line) => `    ${node}: ${line}`)
          .join('\n')
          .trimEnd()}\n`,
      );
      break;
    }
    case 'exit': {
      const line = `==> ${node}: finished with exit code ${news.code}`;
      terminal.out(`${news.code === 0 ? line : tinted(terminal, 'red', line)}\n`);
      break;
    }
  }
}
