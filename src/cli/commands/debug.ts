/** `debug`: collects diagnostic data of an agent in one archive, with Consul's layout. */

import { basename } from 'node:path';
import { textOf } from '../../base/errors/text.ts';
import { goDurationText, parseGoDurationMs } from '../../base/go/duration.ts';
import { NS_PER_MS } from '../../base/time.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { folderHeader, memberHeader, memberPadding, TAR_END } from '../../state/fsm/archive/tar.ts';
import { gzipped } from '../../wire/gzip.ts';
import { pauseUnless } from '../../world/pause.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, withAgentApi } from '../agent-api.ts';
import { type Command, CommandError, type Terminal } from '../command.ts';

/** File names → paths that are captured once. */
const STATIC: Readonly<Record<string, string>> = {
  agent: '/v1/agent/self',
  host: '/v1/agent/host',
  cluster: '/v1/agent/members?wan=1',
  members: '/v1/agent/members?wan=1',
};
const TARGETS = ['metrics', 'logs', 'pprof', 'host', 'agent', 'cluster'];
const PROFILES: Readonly<Record<string, string>> = {
  'heap.prof': 'heap',
  'goroutine.prof': 'goroutine',
  'profile.prof': 'profile',
  'trace.out': 'trace',
};
const DURATION_MIN_MS = 10_000;
const INTERVAL_MIN_MS = 5_000;
const PROTOCOL = 1;

type DebugWorld = Pick<World, 'clock' | 'disk'>;

/** `onInterrupt`: calls `stop` at an interrupt; the data captured so far is archived. */
export function debugCommand(world: DebugWorld, onInterrupt: (stop: () => void) => void): Command {
  return {
    path: ['debug'],
    synopsis: 'Collects settings, metrics and logs of an agent into an archive',
    group: 'Operate',
    explanation: `
Writes settings, members, host data, metrics and logs of an agent into one
archive. Tokens and gossip keys are hidden in it; addresses, names and log
lines are not.`,
    examples: ['-duration=1m -output=incident'],
    parameters: '',
    flags: [
      ...AGENT_FLAGS,
      {
        name: 'capture',
        kind: 'list',
        help: `What to collect, may be repeated: ${TARGETS.join(', ')}; all when absent.`,
      },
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
    run: withAgentApi(world.disk, async (api, flags, terminal) => {
      if (flags.rest.length > 0) {
        throw new CommandError('==> debug: Too many arguments provided, expected 0');
      }
      const stop = new AbortController();
      onInterrupt(() => stop.abort());
      const options = await optionsOf(api, flags, world, terminal).catch((cause: unknown) => {
        throw new CommandError(`==> Capture validation failed: ${textOf(cause)}`, { cause });
      });
      return collect({ api, terminal, world, signal: stop.signal }, options);
    }),
  };
}

interface Options {
  readonly version: string;
  readonly targets: readonly string[];
  readonly intervalMs: number;
  readonly durationMs: number;
  readonly folder: string;
  readonly archived: boolean;
}

async function optionsOf(
  api: AgentApi,
  flags: Flags,
  { clock, disk }: DebugWorld,
  terminal: Terminal,
): Promise<Options> {
  const intervalMs = parseGoDurationMs(flags.string('interval') ?? '30s') ?? Number.NaN;
  const durationMs = parseGoDurationMs(flags.string('duration') ?? '2m') ?? Number.NaN;
  if (!(durationMs >= DURATION_MIN_MS)) throw new Error('duration must be longer than 10s');
  if (!(intervalMs >= INTERVAL_MIN_MS)) throw new Error('interval must be longer than 5s');
  if (durationMs < intervalMs) {
    const [duration, interval] = [durationMs, intervalMs].map(durationText);
    throw new Error(`duration (${duration}) must be longer than interval (${interval})`);
  }
  const self = await attempt('error querying target agent', () => api.read('GET /v1/agent/self'));
  let targets = flags.list('capture').length > 0 ? flags.list('capture') : TARGETS;
  for (const target of targets) {
    if (!TARGETS.includes(target) && STATIC[target] === undefined) {
      throw new Error(`target not found: ${target}`);
    }
  }
  if (self.DebugConfig.EnableDebug !== true && targets.includes('pprof')) {
    terminal.err(
      '==> [WARN] Unable to capture pprof. Set enable_debug to true on target agent to enable ' +
        'profiling.\n',
    );
    targets = targets.filter((target) => target !== 'pprof');
  }
  const folder = flags.string('output') || `consul-debug-${Math.floor(clock.now() / 1000)}`;
  if (await disk.exists(folder)) throw new Error(`output directory already exists: ${folder}`);
  await disk.makeDirectory(folder);
  const archived = !flags.has('archive') || flags.bool('archive');
  return { version: self.Config.Version, targets, intervalMs, durationMs, folder, archived };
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
  const { folder, targets } = options;
  const archive = options.archived ? `${folder}.tar.gz` : folder;
  const [interval, duration] = [options.intervalMs, options.durationMs].map(durationText);
  terminal.out(
    '==> Starting debugger and capturing static information...\n' +
      `     Agent Version: '${options.version}'\n` +
      `          Interval: '${interval}'\n` +
      `          Duration: '${duration}'\n` +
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
  if (targets.some((target) => STATIC[target] === undefined)) await watch(around, options, write);
  const index = {
    Version: PROTOCOL,
    AgentVersion: options.version,
    Interval: interval,
    Duration: duration,
    Targets: targets,
  };
  await write('index.json', JSON.stringify(index, null, '\t'));
  if (options.archived) await pack(folder, archive, world);
  terminal.out(`    Saved debug archive: ${archive}\n`);
  return 0;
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
async function logs(api: AgentApi, over: Promise<void>): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  const stop = new AbortController();
  void over.then(() => stop.abort());
  try {
    const take = async (chunk: Uint8Array): Promise<void> => void chunks.push(chunk);
    await api.download('/v1/agent/monitor?loglevel=DEBUG', take, stop.signal);
  } catch (error) {
    if (!stop.signal.aborted) throw error;
  }
  return Buffer.concat(chunks);
}

/** Packs the folder into one file and removes the folder. */
async function pack(folder: string, archive: string, { clock, disk }: DebugWorld): Promise<void> {
  const seconds = Math.floor(clock.now() / 1000);
  async function* members(path: string, name: string): AsyncGenerator<Uint8Array> {
    yield folderHeader(name, seconds);
    for (const entry of await disk.list(path)) {
      if (/^\d+$/.test(entry)) {
        yield* members(`${path}/${entry}`, `${name}/${entry}`);
        continue;
      }
      const content = await disk.readFile(`${path}/${entry}`);
      yield memberHeader(`${name}/${entry}`, content.length, seconds);
      yield content;
      yield memberPadding(content.length);
    }
  }
  async function* all(): AsyncGenerator<Uint8Array> {
    yield* members(folder, basename(folder));
    yield TAR_END;
  }
  const pieces: Buffer[] = [];
  for await (const piece of gzipped(all())) pieces.push(piece);
  await disk.writeFileAtomic(archive, Buffer.concat(pieces));
  await disk.remove(folder);
}
