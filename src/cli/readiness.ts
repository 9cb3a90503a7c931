/** Reports to systemd that the agent has started, for units of `Type=notify`. */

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
const PORTS_LOOK_MS = 20;
const NOTIFY_MS_MAX = 10_000;
const NEEDS = 'the unit needs NotifyAccess=all';

/**
 * Waits for the first join, if the agent has addresses to join, and for the ports of `reach`. Node has no unix datagram sockets,
 * so `systemd-notify` sends the message, and systemd must accept it from a child process. Never
 * rejects; does nothing more once `signal` is aborted.
 */
export async function reportReadiness(
  { root, context }: Pick<RunningAgent, 'root' | 'context'>,
  { clock, programs }: Pick<World, 'clock' | 'programs'>,
  log: Log,
  signal: AbortSignal,
): Promise<void> {
  const joiner = root.actor.system.get('retry-join.lan');
  const late = pauseUnless(signal, clock, JOIN_MS_MAX);
  const joined = joiner && waitFor(joiner, (state) => state.matches('over'), { signal });
  // A joiner that is restarted or gives up rejects.
  const [, closed] = await Promise.all([
    Promise.race([joined?.catch(() => late), late]),
    awaitPorts(context, clock, signal),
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
export async function reportReadyStatus(
  { context, ended }: Pick<RunningAgent, 'context' | 'ended'>,
  { clock, programs }: Pick<World, 'clock' | 'programs'>,
  log: Log,
) {
  const over = new AbortController();
  const stop = (): void => over.abort();
  void ended.then(stop, stop);
  await awaitPorts(context, clock, over.signal);
  if (over.signal.aborted) return;
  await notify(programs, `--status=${READY_STATUS}`).catch((error: unknown) =>
    log.warn('cannot report the status to systemd', { error: textOf(error) }),
  );
}

/**
 * Waits until each port of `reach` listens, so that a unit with `After=mobius.service` can connect.
 * A port that another program has is not waited for. Resolves with the ports that are still closed.
 */
async function awaitPorts(
  { local, sidecars }: RunningAgent['context'],
  clock: World['clock'],
  signal: AbortSignal,
): Promise<readonly string[]> {
  const endMs = clock.monotonic() + JOIN_MS_MAX;
  for (;;) {
    // The first pause lets the agent publish its stored registrations.
    await pauseUnless(signal, clock, PORTS_LOOK_MS);
    const stateOf = (id: string) => sidecars?.states().get(id) ?? 'no certificate';
    const closed = registeredSidecars(local.view()).filter(
      ({ Kind, ID }) => Kind === 'reach' && stateOf(ID) !== 'listening',
    );
    const isOpening = closed.some(({ ID }) => stateOf(ID) === 'no certificate');
    if (!isOpening || signal.aborted || clock.monotonic() >= endMs) return closed.map(placeOf);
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
