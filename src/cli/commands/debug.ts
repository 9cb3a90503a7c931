/** `debug`: collects an archive with Consul's layout, and in it the past that `inspect` shows. */

import { RING_DIRECTORY } from '../../agent/recording/ring.ts';
import { textOf } from '../../base/errors/text.ts';
import { goDurationText, parseGoDurationMs } from '../../base/go/duration.ts';
import { printable } from '../../base/text/printable.ts';
import { NS_PER_MS } from '../../base/time.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { pauseUnless } from '../../world/pause.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt } from '../agent-api.ts';
import { type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { DEFAULT_DATA_DIR } from '../connection.ts';
import { type Collection, collectFromAgent, SCOPES, type Scope } from '../debug/from-agent.ts';
import { declaredLog } from '../debug/live-log.ts';
import { pack } from '../debug/pack.ts';
import { ASSURANCE, Past } from '../debug/past.ts';
import { inSite, SITE_FLAG, serverFlag, usingAgentOrSite } from '../in-site.ts';

/** File names → paths that are captured once. */
const STATIC: Readonly<Record<string, string>> = {
  agent: '/v1/agent/self',
  host: '/v1/agent/host',
  cluster: '/v1/agent/members?wan=1',
  members: '/v1/agent/members?wan=1',
};
/** What is captured again and again, for the whole duration. */
const WATCHED = ['metrics', 'logs', 'pprof'];
const TARGETS = [...WATCHED, 'host', 'agent', 'cluster', 'past'];
const ONLINE_FLAGS = [
  'scope',
  'capture',
  'duration',
  'interval',
  'http-addr',
  'token',
  'token-file',
  'datacenter',
  'node',
];
const DEFAULT_SINCE = '24h';
/** The line of a site may be metered. */
const DEFAULT_SINCE_IN_SITE = '1h';
const PROFILES: Readonly<Record<string, string>> = {
  'heap.prof': 'heap',
  'goroutine.prof': 'goroutine',
  'profile.prof': 'profile',
  'trace.out': 'trace',
};
const DURATION_MIN_MS = 10_000;
const INTERVAL_MIN_MS = 5_000;
const PROTOCOL = 1;
/** For one interval. */
const SITE_LOG_BYTES_MAX = 16 * 1024 * 1024;

type DebugWorld = Pick<World, 'clock' | 'disk'>;

/** `onInterrupt`: calls `stop` at an interrupt; the data captured so far is archived. */
export function debugCommand(world: DebugWorld, onInterrupt: (stop: () => void) => void): Command {
  return {
    path: ['debug'],
    does: 'reads',
    synonyms: ['support', 'bundle'],
    json: 'writes files',
    synopsis: 'Collects recordings, logs, status and settings into an archive',
    group: 'Diagnose',
    explanation: `
Writes one archive for "mobius inspect" or a bug report. It has the past:
the flight recording and log of the agent, the status of the federation, an
explanation of each link, and the history. It also has settings, members and
host data, and the metrics and log of the next two minutes. With -since, it
does not wait for those unless -duration is given.

-scope adds the recordings of the servers of the datacenter, or of all
datacenters. For a node that no longer starts, use -offline.

At a hub, -datacenter collects the archive of an untrusted site. To spare its
line, the past then reaches back one hour, and nothing is waited for, unless
-since or -duration is given.

The archive has no token, key or stored value. It has names, addresses and
settings.`,
    examples: [
      '-since=12h -scope=federation -output=incident',
      '-offline -data-dir=/var/lib/mobius',
      '-duration=1m -output=incident',
      '-datacenter=shop -output=shop',
    ],
    parameters: '',
    flags: [
      ...AGENT_FLAGS,
      SITE_FLAG,
      serverFlag('its leader'),
      {
        name: 'capture',
        kind: 'list',
        help: `What to collect, may be repeated: ${TARGETS.join(', ')}; all when absent.`,
      },
      {
        name: 'since',
        kind: 'duration',
        help: 'How far back the past reaches.',
        fallback: DEFAULT_SINCE,
      },
      {
        name: 'scope',
        kind: 'string',
        help: `Whose recordings to collect: ${SCOPES.join(', ')}.`,
        fallback: 'node',
      },
      { name: 'offline', kind: 'bool', help: 'Ask no agent; read the recording in -data-dir.' },
      { name: 'interval', kind: 'duration', help: 'Time between two samples.', fallback: '30s' },
      { name: 'duration', kind: 'duration', help: 'How long to collect.', fallback: '2m' },
      { name: 'output', kind: 'string', help: 'Directory, and name of the archive.' },
      {
        name: 'archive',
        kind: 'bool',
        help: 'Pack the collected files into one archive.',
        fallback: 'true',
      },
    ],
    run: (flags, terminal) => {
      if (flags.rest.length > 0) {
        throw new CommandError('==> debug: Too many arguments provided, expected 0');
      }
      if (flags.bool('offline')) return collectOffline(flags, terminal, world);
      return usingAgentOrSite({ flags, terminal, disk: world.disk }, async (api) => {
        const stop = new AbortController();
        onInterrupt(() => stop.abort());
        const options = await optionsOf(api, flags, world, terminal).catch(async (cause) => {
          const hint = await offlineHint(flags, world, cause);
          throw new CommandError(`==> Capture validation failed: ${textOf(cause)}${hint}`, {
            cause,
          });
        });
        // An election must not change whose data these are.
        const asked = options.isSite ? inSite(api, options.datacenter, options.node) : api;
        return collect({ api: asked, terminal, world, signal: stop.signal }, options);
      });
    },
  };
}

/** For an agent that does not answer, but has left a recording. */
async function offlineHint(flags: Flags, { disk }: DebugWorld, cause: unknown): Promise<string> {
  const dataDir = flags.string('data-dir') ?? DEFAULT_DATA_DIR;
  const isAboutAgent = cause instanceof CommandError && !flags.has('datacenter');
  const hasRing =
    isAboutAgent && (await disk.exists(`${dataDir}/${RING_DIRECTORY}`).catch(() => false));
  return hasRing ? `\nTo collect what ${dataDir} has recorded, add -offline.` : '';
}

async function collectOffline(flags: Flags, terminal: Terminal, world: DebugWorld) {
  const refused = ONLINE_FLAGS.find((name) => flags.has(name));
  if (refused)
    throw new UsageError(`-offline asks no agent, so it cannot be used with -${refused}`);
  const dataDir = flags.string('data-dir') ?? DEFAULT_DATA_DIR;
  if (!(await world.disk.exists(`${dataDir}/${RING_DIRECTORY}`))) {
    throw new CommandError(
      `${dataDir} has no flight recording. Name the node's data directory with -data-dir.`,
    );
  }
  // The node may have been down for long. Unless told otherwise, all that it has is taken.
  const sinceMs = flags.has('since') ? world.clock.now() - spanOf(flags) : 0;
  const output = await outputOf(flags, world);
  const past = new Past(world.disk, output.folder);
  await past.addDirectory(dataDir, sinceMs);
  past.lacks('The status, the explanations and the history', 'no agent was asked');
  await finishPast(past, terminal);
  return finish(output, terminal, world);
}

function spanOf(flags: Flags): number {
  const usual = flags.has('datacenter') ? DEFAULT_SINCE_IN_SITE : DEFAULT_SINCE;
  const spanMs = parseGoDurationMs(flags.string('since') ?? usual) ?? Number.NaN;
  if (spanMs > 0) return spanMs;
  throw new UsageError('-since must be longer than 0, such as 12h');
}

function scopeOf(flags: Flags): Scope {
  const given = (flags.string('scope') ?? 'node').toLowerCase();
  const scope = SCOPES.find((one) => one === given);
  if (scope !== undefined) return scope;
  throw new UsageError(`-scope takes ${SCOPES.join(', ')}, not "${given}"`);
}

interface Output {
  readonly folder: string;
  /** The folder itself with `-archive=false`. */
  readonly archive: string;
}

async function outputOf(flags: Flags, { clock, disk }: DebugWorld): Promise<Output> {
  const folder = flags.string('output') || `consul-debug-${Math.floor(clock.now() / 1000)}`;
  if (await disk.exists(folder)) throw new Error(`output directory already exists: ${folder}`);
  await disk.makeDirectory(folder);
  const isArchived = !flags.has('archive') || flags.bool('archive');
  return { folder, archive: isArchived ? `${folder.replace(/(?<!\/)\/+$/, '')}.tar.gz` : folder };
}

async function finishPast(past: Past, terminal: Terminal): Promise<void> {
  await past.finish();
  const names = past.nodes.map(({ Node, Datacenter }) => printable(`${Node}.${Datacenter}`));
  terminal.out(`==> Collected the recordings of: ${names.join(', ') || 'no node'}\n`);
  for (const text of past.missing) terminal.err(`==> Missing: ${text}\n`);
}

async function finish({ folder, archive }: Output, terminal: Terminal, world: DebugWorld) {
  if (archive !== folder) await pack(world.disk, folder, archive, world.clock.now());
  terminal.out(`    ${ASSURANCE}\n    Saved debug archive: ${archive}\n`);
  return 0;
}

interface Options
  extends Output,
    Pick<Collection, 'scope' | 'spanMs' | 'node' | 'datacenter' | 'isSite'> {
  readonly version: string;
  readonly targets: readonly string[];
  readonly intervalMs: number;
  readonly durationMs: number;
}

async function optionsOf(
  api: AgentApi,
  flags: Flags,
  world: DebugWorld,
  terminal: Terminal,
): Promise<Options> {
  const [scope, spanMs] = [scopeOf(flags), spanOf(flags)];
  const intervalMs = parseGoDurationMs(flags.string('interval') ?? '30s') ?? Number.NaN;
  const durationMs = parseGoDurationMs(flags.string('duration') ?? '2m') ?? Number.NaN;
  if (!(durationMs >= DURATION_MIN_MS)) throw new Error('duration must be longer than 10s');
  if (!(intervalMs >= INTERVAL_MIN_MS)) throw new Error('interval must be longer than 5s');
  if (durationMs < intervalMs) {
    const [duration, interval] = [durationMs, intervalMs].map(durationText);
    throw new Error(`duration (${duration}) must be longer than interval (${interval})`);
  }
  const self = await attempt('error querying target agent', () => api.read('GET /v1/agent/self'));
  const isSite = api.datacenter !== undefined;
  const waits = !(flags.has('since') || isSite) || flags.has('duration') || flags.has('interval');
  const usual = TARGETS.filter((target) => waits || !WATCHED.includes(target));
  let targets = flags.list('capture').length > 0 ? flags.list('capture') : usual;
  if (!targets.includes('past') && (flags.has('since') || flags.has('scope'))) {
    throw new Error('-since and -scope are about the past: add -capture=past');
  }
  for (const target of targets) {
    if (!TARGETS.includes(target) && STATIC[target] === undefined) {
      throw new Error(`target not found: ${target}`);
    }
  }
  if (isSite && targets.includes('pprof')) {
    if (flags.has('capture'))
      throw new Error('profiles are not text, and are not taken from a site');
    targets = targets.filter((target) => target !== 'pprof');
  }
  if (self.DebugConfig.EnableDebug !== true && targets.includes('pprof')) {
    terminal.err(
      '==> [WARN] Unable to capture pprof. Set enable_debug to true on target agent to enable ' +
        'profiling.\n',
    );
    targets = targets.filter((target) => target !== 'pprof');
  }
  const { Version: version, NodeName: node } = self.Config;
  const datacenter = api.datacenter ?? self.Config.Datacenter;
  const output = await outputOf(flags, world);
  const times = { intervalMs, durationMs, spanMs };
  return { version, node, datacenter, isSite, targets, scope, ...times, ...output };
}

function durationText(ms: number): string {
  return goDurationText(ms * NS_PER_MS);
}

interface Surroundings {
  readonly api: AgentApi;
  readonly terminal: Terminal;
  readonly world: DebugWorld;
  readonly signal: AbortSignal;
}

async function collect(around: Surroundings, options: Options): Promise<number> {
  const { api, terminal, world } = around;
  const { folder, archive, targets } = options;
  const waits = targets.some((target) => WATCHED.includes(target));
  const [interval, duration] = [options.intervalMs, options.durationMs].map(durationText);
  // Without the past, the lines are those of Consul, which prints the times even if it does not wait.
  const showsTimes = waits || !targets.includes('past');
  terminal.out(
    '==> Starting debugger and capturing static information...\n' +
      `     Agent Version: '${options.version}'\n` +
      (showsTimes ? `          Interval: '${interval}'\n          Duration: '${duration}'\n` : '') +
      `            Output: '${archive}'\n` +
      `           Capture: '${targets.join(', ')}'\n`,
  );
  const write = (name: string, content: string | Uint8Array): Promise<void> =>
    world.disk.writeFileAtomic(`${folder}/${name}`, Buffer.from(content));
  for (const target of targets) {
    const path = STATIC[target];
    if (path === undefined) continue;
    await api
      .get(path)
      .then((body) => write(`${target}.json`, indented(body)))
      .catch((error: unknown) => terminal.err(`==> Static capture failed: ${textOf(error)}\n`));
  }
  if (waits) await watch(around, options, write);
  // The past comes last, so that it includes what was just watched.
  if (targets.includes('past')) {
    const past = new Past(world.disk, folder);
    const progress = (text: string): void => terminal.status?.(printable(text));
    await collectFromAgent({ ...options, api, clock: world.clock, past, progress });
    await finishPast(past, terminal);
  }
  const index = {
    Version: PROTOCOL,
    AgentVersion: options.version,
    Interval: interval,
    Duration: duration,
    Targets: targets,
  };
  await write('index.json', JSON.stringify(index, null, '\t'));
  return finish(options, terminal, world);
}

function indented(json: Buffer): string {
  return JSON.stringify(JSON.parse(json.toString('utf8')), null, '\t');
}

type Write = (name: string, content: string | Uint8Array) => Promise<void>;

/** Captures one folder per interval, named by its start time in seconds. */
async function watch(around: Surroundings, options: Options, write: Write): Promise<void> {
  const { terminal, world, signal } = around;
  const { clock } = world;
  const endsAt = clock.monotonic() + options.durationMs;
  const nowText = (): string => new Date(clock.now()).toISOString();
  terminal.out(`==> Beginning capture interval ${nowText()} (0)\n`);
  for (let count = 1; !signal.aborted && clock.monotonic() < endsAt; count++) {
    const at = Math.floor(clock.now() / 1000);
    await world.disk.makeDirectory(`${options.folder}/${at}`);
    const writeHere: Write = (name, content) => write(`${at}/${name}`, content);
    const waitMs = Math.min(options.intervalMs, endsAt - clock.monotonic());
    const leftMs = Math.ceil((endsAt - clock.monotonic()) / 1000) * 1000;
    terminal.status?.(`Capturing for ${durationText(leftMs)} more; Ctrl-C ends it earlier`);
    const over = pauseUnless(signal, clock, waitMs);
    const captures = await Promise.allSettled([over, ...look(around, options, writeHere, over)]);
    for (const capture of captures) {
      if (capture.status === 'rejected') {
        terminal.err(`==> Capture failure ${textOf(capture.reason)}\n`);
      }
    }
    terminal.out(`==> Capture successful ${nowText()} (${count})\n`);
  }
  if (signal.aborted) terminal.err('==> Stopped early: the archive holds what is there so far\n');
}

/** Starts all captures of one interval. */
function look(
  { api }: Surroundings,
  { targets, intervalMs }: Options,
  write: Write,
  over: Promise<void>,
): readonly Promise<void>[] {
  const seconds = Math.round(intervalMs / 1000);
  const wants = (target: string): boolean => targets.includes(target);
  return [
    ...(wants('metrics')
      ? [api.send('GET /v1/agent/metrics').then((body) => write('metrics.json', indented(body)))]
      : []),
    ...(wants('logs') ? [logs(api, over).then((text) => write('consul.log', text))] : []),
    ...(wants('pprof')
      ? Object.entries(PROFILES).map(([file, profile]) =>
          api
            .get(`/debug/pprof/${profile}`, /^(profile|trace)$/.test(profile) ? { seconds } : {})
            .then((body) => write(file, body)),
        )
      : []),
  ];
}

/** Collects the agent's log until `over` resolves. */
async function logs(api: AgentApi, over: Promise<void>): Promise<string> {
  const chunks: Uint8Array[] = [];
  const stop = new AbortController();
  void over.then(() => stop.abort());
  try {
    let bytes = 0;
    const take = async (chunk: Uint8Array): Promise<void> => {
      bytes += chunk.length;
      if (api.datacenter !== undefined && bytes > SITE_LOG_BYTES_MAX)
        throw new CommandError(`the site has sent more than ${SITE_LOG_BYTES_MAX} bytes of log`);
      chunks.push(chunk);
    };
    await api.download('/v1/agent/monitor?loglevel=DEBUG&logjson=true', take, stop.signal);
  } catch (error) {
    if (!stop.signal.aborted) throw error;
  }
  return declaredLog(Buffer.concat(chunks).toString('utf8'));
}
