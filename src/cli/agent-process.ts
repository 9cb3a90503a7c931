/** Runs an agent in this process: locks its data folder, handles signals and waits for its end. */

import { type AgentFiles, keepNodeId, mendAgentFiles } from '../../actors/assembly/mended-files.ts';
import { type RunningAgent, type StartRequest, startAgent } from '../../actors/assembly/start.ts';
import { openFlightRecorder, recordedLog } from '../../actors/flight-recorder.ts';
import { bindProcessSignals, type SignalSource } from '../../actors/process-signals.ts';
import type { AddressMove } from '../agent/host-address.ts';
import { textOf } from '../base/errors/text.ts';
import type { AgentPlan } from '../config/plan.ts';
import type { ReadAgain } from '../config/reload.ts';
import { findFormatObstacle, recordFormat } from '../migrations/agent/data-format.ts';
import type { HttpClient } from '../wire/http/client.ts';
import type { TlsMaterial } from '../wire/tls/configurator.ts';
import type { Log, LogLevel } from '../world/log/log.ts';
import { metricsDump } from '../world/metrics/dump.ts';
import { FolderInUseError, type lockFolder } from '../world/node/folder-lock.ts';
import { supportEndedOn } from '../world/node/supported.ts';
import type { Disk, Endpoint, World } from '../world/world.ts';
import { CommandError } from './command.ts';
import type { ProcessLog, ProcessLogSettings } from './process-log.ts';
import { reportReadiness } from './readiness.ts';
import { RESTART_EXIT_CODE } from './service/unit.ts';

/** Readable by other users, since their programs may supervise the agent. */
const PID_FILE_MODE = 0o644;

export interface AgentSurroundings {
  readonly world: World;
  readonly hostname: string;
  /** The environment variable `CONSUL_INTRO_TOKEN`. */
  readonly introToken?: string | undefined;
  /** Whether the environment variable `NOTIFY_SOCKET` is set. */
  readonly systemdWaits?: boolean;
  /** Such as `v26.15.1`. */
  readonly nodeVersion?: string;
  readonly signals: SignalSource;
  /** Process ID of this process. */
  readonly pid: number;
  /** Locks a folder against other processes until the returned function is called. */
  readonly lockFolder: typeof lockFolder;
  /** Writes to standard error. */
  readonly printMetrics: (text: string) => void;
  readonly openLog: (settings: ProcessLogSettings) => ProcessLog;
  /** Ends the process immediately; called at a second signal during a shutdown. */
  readonly abort: () => void;
  /** What the inspector has recorded of a restore before this start. */
  readonly recorder?: StartRequest['recorder'];
  /** Called when the actors have been built. */
  readonly built?: (agent: RunningAgent) => void;
}

export interface StartSurroundings extends AgentSurroundings {
  readonly output: 'terminal' | 'pipe';
  /** The command that started this program. */
  readonly program: string;
  /** The client with which the gateway calls its agent; by default one over HTTP. */
  readonly ownApi?: () => OwnApi;
}

export type OwnApi = Pick<HttpClient, 'request' | 'expectOk' | 'close'>;

export interface AgentRun {
  readonly plan: AgentPlan;
  readonly material: TlsMaterial;
  /** Closed after the agent has ended. */
  readonly log: Log & Pick<ProcessLog, 'close'>;
  /** Reloads the configuration; absent if there is none to reload. */
  readonly readAgain?: () => Promise<ReadAgain>;
  readonly planAccepted?: StartRequest['planAccepted'];
  /** Reads the configuration with settings from servers as defaults (`auto_config`). */
  readonly readWith?: StartRequest['readWith'];
  readonly managed?: StartRequest['managed'];
  readonly gatewayClient?: StartRequest['gatewayClient'];
  readonly checkMove?: StartRequest['checkMove'];
  readonly checkReturn?: StartRequest['checkReturn'];
  readonly move?: StartRequest['move'];
  readonly inspectAt: Endpoint | undefined;
  /** Called as soon as the agent serves requests. A rejection does not end the agent. */
  readonly started: (agent: RunningAgent) => void;
}

/** The exit code, or the new address at which the agent must be started again. */
export type RunEnd = number | AddressMove;

/** Repeats `run` after each move to a new address, and resolves with the exit code. */
export async function untilExit(
  run: (move: AddressMove | undefined) => Promise<RunEnd>,
): Promise<number> {
  let end = await run(undefined);
  while (typeof end !== 'number') end = await run(end);
  return end;
}

/** Resolves when the agent has ended normally. Rejects with a `CommandError`. */
export async function runAgent(surroundings: AgentSurroundings, run: AgentRun): Promise<RunEnd> {
  const { plan, material, readAgain, readWith, inspectAt } = run;
  const { world, signals, abort } = surroundings;
  if (plan.dataDir !== undefined) await requireKnownFormat(world.disk, plan.dataDir);
  const folder = await takeDataFolder(surroundings, plan);
  const removePidFile = await writePidFile(surroundings, plan);
  const running = new AbortController();
  const {
    dataDir,
    datacenter,
    recorder: { mebibytesMax },
  } = plan;
  const settings = { node: plan.node.name, datacenter, dataDir, mebibytesMax };
  const flight = openFlightRecorder({ world, log: run.log }, settings);
  const log = recordedLog(run.log, flight?.capture);
  try {
    const files = { disk: world.disk, log, plan, managed: run.managed };
    const starting = started(files, {
      plan,
      material,
      world,
      log,
      managed: run.managed,
      gatewayClient: run.gatewayClient,
      planAccepted: run.planAccepted,
      checkMove: run.checkMove,
      checkReturn: run.checkReturn,
      move: run.move,
      recorder: surroundings.recorder,
      capture: flight?.capture,
      recordings: flight,
      ...(readAgain === undefined ? {} : { readAgain }),
      ...(readWith === undefined ? {} : { readWith }),
      ...(inspectAt === undefined ? {} : { inspectAt }),
    });
    const agent = await unlessInterrupted(starting, signals, log);
    surroundings.built?.(agent);
    flight?.start();
    if (folder.problem !== undefined) {
      log.warn(folder.problem.text, { error: folder.problem.cause });
    }
    warnOfOldNode(surroundings, log);
    const post = agent.bus.postFor('process');
    const { metrics } = agent.context;
    const bound = bindProcessSignals({
      source: signals,
      post,
      impatient: abort,
      showMetrics: () =>
        surroundings.printMetrics(metricsDump(metrics.answered(metrics.interval()))),
    });
    run.started(agent);
    if (surroundings.systemdWaits) void reportReadiness(agent, world, log, running.signal);
    const kept = keepNodeId(files, agent.nodeId);
    const ending = await endingOf(agent)
      .finally(bound.unbind)
      .finally(() => kept);
    if (ending.kind === 'failed') throw new CommandError(`==> ${ending.text}`);
    if (ending.kind === 'moving' && !bound.wasAskedToStop()) return ending.move;
    return ending.kind === 'restarting' ? RESTART_EXIT_CODE : 0;
  } catch (error) {
    // The command prints it. The recording must have it too, for a node that no longer starts.
    flight?.capture.logged({
      level: 'error',
      actor: '',
      text: 'the agent ends',
      fields: { error },
    });
    throw error;
  } finally {
    running.abort();
    await flight?.close();
    await removePidFile();
    await folder.giveBack();
    await run.log.close();
  }
}

function warnOfOldNode({ nodeVersion: version = '', world }: AgentSurroundings, log: Log): void {
  const ended = supportEndedOn(version, world.clock.now());
  if (ended === undefined) return;
  log.warn(
    'this Node gets no more security fixes, and does all TLS: install a supported one, or a newer package of mobius',
    {
      version,
      ended,
      schedule: 'https://github.com/nodejs/Release',
    },
  );
}

/** Resolves to a function that removes the file. Rejects if the file cannot be written. */
async function writePidFile(
  { world: { disk }, pid }: AgentSurroundings,
  { pidFile }: AgentPlan,
): Promise<() => Promise<void>> {
  if (pidFile === undefined) return async () => {};
  try {
    await disk.writeFileAtomic(pidFile, Buffer.from(String(pid)), PID_FILE_MODE);
  } catch (error) {
    throw new CommandError(`==> Error starting agent: Could not open pid file: ${textOf(error)}`, {
      cause: error,
    });
  }
  return () => disk.remove(pidFile).catch(() => {});
}

/** Rejects if a later release has written in the data directory. */
export async function requireKnownFormat(disk: Disk, directory: string): Promise<void> {
  const obstacle = await findFormatObstacle(disk, directory);
  if (obstacle !== undefined) throw new CommandError(obstacle);
}

interface TakenFolder {
  readonly giveBack: () => Promise<void>;
  /** Why the lock is missing or weak. If the folder is not writable, the agent itself will fail. */
  readonly problem?: { readonly text: string; readonly cause: unknown } | undefined;
}

/** Locks the data folder: two servers that write to the same raft log would destroy it. */
async function takeDataFolder(
  { lockFolder }: AgentSurroundings,
  { dataDir }: AgentPlan,
): Promise<TakenFolder> {
  const nothing = async (): Promise<void> => {};
  if (dataDir === undefined) return { giveBack: nothing };
  let problem: TakenFolder['problem'];
  try {
    const giveBack = await lockFolder(dataDir, (cause) => {
      const text =
        'the data directory holds no sockets: agents in other containers are not kept out';
      problem = { text, cause };
    });
    return { giveBack, problem };
  } catch (error) {
    problem = { text: 'nothing keeps other agents out of the data directory', cause: error };
    if (!(error instanceof FolderInUseError)) return { giveBack: nothing, problem };
    const text = `==> Error starting agent: data_dir ${error.message}`;
    throw new CommandError(text, { cause: error });
  }
}

async function started(files: AgentFiles, request: StartRequest): Promise<RunningAgent> {
  try {
    const { disk, plan, log } = files;
    if (plan.dataDir !== undefined) await recordFormat(disk, plan.dataDir, log);
    await mendAgentFiles(files);
    return await startAgent(request);
  } catch (error) {
    throw new CommandError(`==> Error starting agent: ${textOf(error)}`, { cause: error });
  }
}

/**
 * Rejects at the first signal to stop. A client agent may wait long for its first certificate, and
 * its pid file must not stay when it is stopped meanwhile.
 */
export async function unlessInterrupted<T>(
  starting: Promise<T>,
  signals: SignalSource,
  log: Pick<Log, 'error'>,
): Promise<T> {
  let stop = (): void => {};
  const interrupted = new Promise<never>((_, reject) => {
    stop = () => reject(new CommandError('==> Error starting agent: interrupted'));
  });
  const reload = (): void => log.error('cannot reload before agent started');
  signals.on('SIGINT', stop);
  signals.on('SIGTERM', stop);
  signals.on('SIGHUP', reload);
  try {
    return await Promise.race([starting, interrupted]);
  } finally {
    signals.off('SIGINT', stop);
    signals.off('SIGTERM', stop);
    signals.off('SIGHUP', reload);
  }
}

/** Waits for the end. A failure that restarts could not fix is reported in one line. */
async function endingOf(agent: RunningAgent): Promise<Awaited<RunningAgent['ended']>> {
  try {
    return await agent.ended;
  } catch (error) {
    throw new CommandError(`==> Agent failed: ${textOf(error)}`, { cause: error });
  }
}

/** Consul's names of log levels. */
export const LEVELS: Readonly<Record<string, LogLevel>> = {
  TRACE: 'debug',
  DEBUG: 'debug',
  INFO: 'info',
  WARN: 'warn',
  WARNING: 'warn',
  ERR: 'error',
  ERROR: 'error',
};

export function logSettingsOf({ log }: Pick<AgentPlan, 'log'>): ProcessLogSettings {
  const { json, file, syslog } = log;
  return {
    level: LEVELS[log.level] ?? 'info',
    ...(json !== undefined && { json }),
    ...(file !== undefined && { file }),
    ...(syslog !== undefined && { syslog }),
  };
}

/** Opens the configured log. Throws a `CommandError` if it cannot be written. */
export function openLogOf(
  { openLog }: AgentSurroundings,
  plan: Pick<AgentPlan, 'log'>,
): ProcessLog {
  try {
    return openLog(logSettingsOf(plan));
  } catch (error) {
    throw new CommandError(`==> ${textOf(error)}`, { cause: error });
  }
}
