/** The common parts of locks and semaphores: both are acquired with a session, and can be lost. */

import { textOf } from '../../base/errors/text.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import { pauseUnless } from '../../world/pause.ts';
import type { Clock } from '../../world/world.ts';
import type { AskAgent } from './kv-client.ts';
import { openSession, type Session } from './session.ts';

export interface Claim {
  /** Resolves to `true` when acquired, to `false` on timeout or when `signal` is aborted. */
  acquire(signal: AbortSignal): Promise<boolean>;
  /** Resolves when it is no longer held, or when that can no longer be verified. */
  lost(signal: AbortSignal): Promise<void>;
  /** Releases it and ends the session. */
  release(): Promise<void>;
  /** Removes the keys unless other sessions hold them; resolves to whether none are left. */
  cleanUp(): Promise<boolean>;
}

export interface ClaimOptions {
  readonly ask: AskAgent;
  readonly clock: Clock;
  readonly sessionName: string;
  /** Wait no longer than this; `undefined` waits for ever. */
  readonly waitMs: number | undefined;
  /** Failed reads in a row that are tolerated while it is held. */
  readonly retries: number;
}

/** Time that one blocking query waits for a change. */
const LOOK_MS = 15_000;
const RETRY_MS = 1_000;
const SESSION_TTL = '15s';

/** Opens a session for `acquire`, and ends the session unless `acquire` resolves to `true`. */
export async function sessionThat(
  acquire: (session: string) => Promise<boolean>,
  { ask, clock, sessionName: Name }: ClaimOptions,
  Behavior: 'release' | 'delete',
  signal: AbortSignal,
): Promise<Session | undefined> {
  const options = { Name, TTL: SESSION_TTL, Behavior };
  const session = await openSession(ask, clock, options).catch((cause: unknown) => {
    throw new Error(`failed to create session: ${textOf(cause)}`, { cause });
  });
  let held = false;
  try {
    held = await acquire(session.id);
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    if (!held) await session.end();
  }
  return held ? session : undefined;
}

/** How long the next blocking query may wait; `undefined` when time is up. */
export function lookMs({ clock, waitMs }: ClaimOptions, startedAt: number): number | undefined {
  if (waitMs === undefined) return LOOK_MS;
  const left = waitMs - (clock.monotonic() - startedAt);
  return left < 0 ? undefined : left;
}

type Holds = (index: string | undefined) => Promise<string | undefined>;

/**
 * Resolves when `holds` says that the claim is lost, or its session may be over. The reads alone do
 * not suffice: they wait for minutes on a host that is cut off, while another host takes the claim.
 */
export async function whileHeld(
  options: ClaimOptions,
  session: Session | undefined,
  signal: AbortSignal,
  holds: Holds,
): Promise<void> {
  await Promise.race([session?.mayBeOver(signal), whileSeen(options, signal, holds)]);
}

/**
 * Calls `holds` until it resolves to `undefined`. The index that it resolves to is passed to the
 * next call, which blocks on it. Failed reads are retried: another server may soon take over.
 */
async function whileSeen(
  { clock, retries }: ClaimOptions,
  signal: AbortSignal,
  holds: Holds,
): Promise<void> {
  let index: string | undefined;
  let left = retries;
  while (!signal.aborted) {
    try {
      index = await holds(index);
      if (index === undefined) return;
      left = retries;
    } catch (error) {
      if (signal.aborted || left <= 0 || !mayPass(error)) return;
      left -= 1;
      index = undefined;
      await pauseUnless(signal, clock, RETRY_MS);
    }
  }
}

function mayPass(error: unknown): boolean {
  return !(error instanceof UnexpectedStatusError) || error.status === 500;
}
