/** Waits for the ports of a starting agent, and reports its start to systemd, for units of `Type=notify`. */

import { waitFor } from 'xstate';
import type { RunningAgent } from '../../actors/assembly/start.ts';
import { textOf } from '../base/errors/text.ts';
import { registeredSidecars } from '../mesh/own/registrations.ts';
import { placeOf } from '../model/catalog/own-sidecar.ts';
import type { Log } from '../world/log/log.ts';
import { pauseUnless } from '../world/pause.ts';
import type { World } from '../world/world.ts';
import { READY_STATUS } from './service/unit.ts';

/** By default systemd ends a unit that is not ready after 90 s, although its servers may be down. */
const JOIN_MS_MAX = 60_000;
/** Counted from the moment when the node has a leader, which is all that its ports need. */
const READY_PORTS_MS_MAX = 20_000;
const PORTS_LOOK_MS = 20;
const NOTIFY_MS_MAX = 10_000;
const NEEDS = 'the unit needs NotifyAccess=all';

/**
 * Waits for the first join, if the agent has addresses to join, and for the ports of `reach`. Node has no unix datagram sockets,
 * so `systemd-notify` sends the message, and systemd must accept it from a child process. Never
 * rejects; does nothing more once `signal` is aborted.
 */
export async function reportReadiness(
  agent: Pick<RunningAgent, 'root' | 'plan' | 'context'>,
  { clock, programs }: Pick<World, 'clock' | 'programs'>,
  log: Log,
  signal: AbortSignal,
): Promise<void> {
  const joiner = agent.root.actor.system.get('retry-join.lan');
  const late = pauseUnless(signal, clock, JOIN_MS_MAX);
  const joined = joiner && waitFor(joiner, (state) => state.matches('over'), { signal });
  // A joiner that is restarted or gives up rejects.
  const [, closed] = await Promise.all([
    Promise.race([joined?.catch(() => late), late]),
    // The first pause lets the agent publish its stored registrations.
    pauseUnless(signal, clock, PORTS_LOOK_MS).then(() =>
      awaitPorts(agent, clock, signal, JOIN_MS_MAX),
    ),
  ]);
  if (signal.aborted) return;
  if (closed.length > 0)
    log.warn('reporting the start although ports of reach are closed', { closed });
  try {
    await notify(programs, '--ready', signal);
    log.info(`reported the start to systemd; ${NEEDS}`);
  } catch (error) {
    if (signal.aborted) return;
    log.warn('cannot report the start to systemd; use Type=exec in the unit', {
      error: textOf(error),
    });
  }
}

/**
 * Tells systemd that a node of `start` is of use, which may be long after its start was reported.
 * `service install` waits for this status. Never rejects.
 */
export async function reportReadyStatus({ programs }: Pick<World, 'programs'>, log: Log) {
  await notify(programs, `--status=${READY_STATUS}`).catch((error: unknown) =>
    log.warn('cannot report the status to systemd', { error: textOf(error) }),
  );
}

/** Lets a node of `start` say that it is ready only when its ports are open. Resolves with false if it has ended. */
export async function untilPortsOpen(
  agent: RunningAgent,
  clock: World['clock'],
  log: Log,
): Promise<boolean> {
  const over = new AbortController();
  const stop = (): void => over.abort();
  void agent.ended.then(stop, stop);
  const closed = await awaitPorts(agent, clock, over.signal, READY_PORTS_MS_MAX);
  if (over.signal.aborted) return false;
  if (closed.length > 0) log.warn('ready, although ports of reach are closed', { closed });
  return true;
}

/**
 * Waits until each stored or configured port listens, so that a unit with `After=mobius.service` can connect.
 * Its call then waits for the first tunnel. A port that another program has is not waited for. Resolves with
 * the ports of `reach` that are still closed.
 */
async function awaitPorts(
  { root, plan, context: { local, sidecars } }: Pick<RunningAgent, 'root' | 'plan' | 'context'>,
  clock: World['clock'],
  signal: AbortSignal,
  limitMs: number,
): Promise<readonly string[]> {
  const endMs = clock.monotonic() + limitMs;
  const declared = plan.definitions.ports;
  const stateOf = (id: string) => sidecars?.states().get(id) ?? 'no certificate';
  for (;;) {
    const keeper = root.actor.system.get('declared-ports')?.getSnapshot();
    const isDeclaring =
      declared.sidecars.length + declared.follows.length > 0 &&
      !['current', 'failing', 'unused'].some((waiting) => keeper?.matches({ waiting }));
    const closed = registeredSidecars(local.view()).filter(({ ID }) => stateOf(ID) !== 'listening');
    const isOpening = isDeclaring || closed.some(({ ID }) => stateOf(ID) === 'no certificate');
    if (!isOpening || signal.aborted || clock.monotonic() >= endMs) {
      return closed.filter(({ Kind }) => Kind === 'reach').map(placeOf);
    }
    await pauseUnless(signal, clock, PORTS_LOOK_MS);
  }
}

async function notify(programs: World['programs'], flag: string, signal?: AbortSignal) {
  const end = await programs.run({
    args: ['systemd-notify', flag],
    outputBytesMax: 1_000,
    timeoutMs: NOTIFY_MS_MAX,
    ...(signal && { signal }),
  });
  const output = Buffer.from(end.output).toString('utf8').trim();
  if (end.code !== 0) throw new Error(`systemd-notify has failed: ${output || 'no output'}`);
}
