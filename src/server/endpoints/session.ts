/** `Session.*` on a server. */

import { durationViolation, goDurationText, parseGoDuration } from '../../base/go/duration.ts';
import { NS_PER_MS } from '../../base/time.ts';
import { type Session, SessionRequest } from '../../model/kv/session.ts';
import { randomUuid, uuidKeyViolation } from '../../model/uuid.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/session.ts';
import { CONSENSUS_TEXTS } from '../../state/consensus.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { nodeSessions, sessionById, sessions } from '../../state/store/index.ts';
import { applyFor } from '../history/authors.ts';
import type { RaftApply, WriteDeps } from './deps.ts';
import { answerRead, readable } from './read.ts';

const TTL_MIN_MS = 10_000;
const TTL_MAX_NS = 24 * 3600e9;

/** Timers of sessions, which run only on the leader. */
interface SessionTimers {
  /** Starts or restarts the timer of a session with a TTL. */
  reset(id: string, ttlMs: number): void;
  clear(id: string): void;
  /** Resolves when no write that ends the session is in progress. */
  settled(id: string): Promise<void>;
}

interface SessionDeps extends WriteDeps {
  /** `session_ttl_min`; absent: 10 s. */
  readonly sessionTtlMinMs?: number;
  readonly sessionTimers: SessionTimers;
}

export function sessionEndpoints(deps: SessionDeps): readonly ServedMethod[] {
  return [
    serve(method.SESSION_APPLY, async (request, origin) => {
      const change = request.Op === 'destroy' ? destroy : create;
      return change(deps, request, applyFor(deps, request, origin));
    }),

    serve(method.SESSION_GET, async (request, origin) => {
      const id = validSessionId(request.SessionID || request.Session);
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = sessionById(reader, id);
        return { index, result: { Sessions: result === null ? [] : [result] } };
      });
    }),

    serve(method.SESSION_LIST, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = sessions(reader);
        return { index, result: { Sessions: result } };
      }),
    ),

    serve(method.SESSION_NODE_SESSIONS, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = nodeSessions(reader, request.Node);
        return { index, result: { Sessions: result } };
      }),
    ),

    serve(method.SESSION_RENEW, async (request, origin) => {
      const id = validSessionId(request.SessionID || request.Session);
      await deps.sessionTimers.settled(id);
      // Another server may have become leader meanwhile, and only the leader tracks live sessions.
      if (!deps.consensus.view().leading) throw new RpcError(CONSENSUS_TEXTS['not-leader']);
      const { result } = sessionById(deps.store.view(), id);
      if (result !== null) startTimer(deps, result);
      const now = { ...request, MinQueryIndex: 0, AllowStale: false };
      return answerRead(deps, now, origin, (reader) => {
        const found = sessionById(reader, id);
        return {
          index: found.index,
          result: { Sessions: found.result === null ? null : [found.result] },
        };
      });
    }),
  ];
}

/** Returns the ID. Throws the error of Consul's store if it is not a valid one. */
export function validSessionId(id: string): string {
  const violation = uuidKeyViolation(id);
  if (violation !== null) throw new RpcError(`failed session lookup: index error: ${violation}`);
  return id;
}

async function create(
  deps: SessionDeps,
  request: SessionRequest,
  raftApply: RaftApply,
): Promise<string> {
  const ttlMinNs = (deps.sessionTtlMinMs ?? TTL_MIN_MS) * NS_PER_MS;
  const session = preparedSession(request.Session, ttlMinNs);
  const view = deps.store.view();
  let id = randomUuid(deps.random);
  while (sessionById(view, id).result !== null) id = randomUuid(deps.random);
  const created = { ...session, ID: id };
  await raftApply(COMMAND_TYPES.Session, SessionRequest, { ...request, Session: created });
  startTimer(deps, created);
  return id;
}

async function destroy(
  deps: SessionDeps,
  request: SessionRequest,
  raftApply: RaftApply,
): Promise<string> {
  const { ID } = request.Session;
  if (ID === '') throw new RpcError('Must provide ID');
  validSessionId(ID);
  // Any caller may destroy a session that does not exist, so that must cost no write.
  const isMissing = (): boolean => sessionById(deps.store.view(), ID).result === null;
  if (isMissing()) {
    await readable(deps, { AllowStale: false, RequireConsistent: true });
    if (isMissing()) return '';
  }
  await raftApply(COMMAND_TYPES.Session, SessionRequest, request);
  deps.sessionTimers.clear(ID);
  return '';
}

function preparedSession(session: Session, ttlMinNs: number): Session {
  if (session.Node === '') throw new RpcError('Must provide Node');
  if (!['', 'release', 'delete'].includes(session.Behavior)) {
    throw new RpcError(`Invalid Behavior setting '${session.Behavior}'`);
  }
  const ttl = ttlNs(session.TTL);
  if (ttl !== 0 && (ttl < ttlMinNs || ttl > TTL_MAX_NS)) {
    const range = `[${goDurationText(ttlMinNs)}=${goDurationText(TTL_MAX_NS)}]`;
    throw new RpcError(`Invalid Session TTL '${ttl}', must be between ${range}`);
  }
  return { ...session, Behavior: session.Behavior || 'release' };
}

function ttlNs(text: string): number {
  if (text === '') return 0;
  const ttl = parseGoDuration(text);
  if (ttl === null) {
    throw new RpcError(`Session TTL '${text}' invalid: ${durationViolation(text)}`);
  }
  return ttl;
}

function startTimer(deps: SessionDeps, session: Session): void {
  const ttl = ttlNs(session.TTL);
  if (ttl > 0) deps.sessionTimers.reset(session.ID, ttl / NS_PER_MS);
}
