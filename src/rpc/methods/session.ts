/** `Session.*`: sessions, which hold locks. */

import { NodeSpecificRequest } from '../../model/blocks.ts';
import { IndexedSessions, SessionRequest, SessionSpecificRequest } from '../../model/kv/session.ts';
import { sessionById } from '../../state/store/read/small-tables.ts';
import { str } from '../../wire/msgpack/schema.ts';
import { idBeginning, ONLY_READS, phrase } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { rowsOf } from '../needs.ts';
import { allowsOnNode } from '../permits/stored-names.ts';
import { seesSession } from '../visible.ts';

/** Returns the ID of the session. */
export const SESSION_APPLY: RpcMethod<SessionRequest, string> = {
  name: 'Session.Apply',
  request: SessionRequest,
  reply: str,
  effect: {
    does: 'change',
    object: ({ Session }, id) => phrase('session', idBeginning(id || Session.ID), Session.Node),
    op: ({ Op }) => Op,
  },
  needs: {
    permits: ({ Op, Session }, may, stored) => {
      if (Op !== 'destroy') return allowsOnNode(may, 'session:write', stored, Session.Node);
      const node = sessionById(stored, Session.ID).result?.Node;
      return node === undefined || may.allows('session:write', node);
    },
  },
};

export const SESSION_GET: RpcMethod<SessionSpecificRequest, IndexedSessions> = {
  name: 'Session.Get',
  request: SessionSpecificRequest,
  reply: IndexedSessions,
  effect: ONLY_READS,
  needs: { shown: rowsOf('Sessions', seesSession) },
};

export const SESSION_LIST: RpcMethod<SessionSpecificRequest, IndexedSessions> = {
  name: 'Session.List',
  request: SessionSpecificRequest,
  reply: IndexedSessions,
  effect: ONLY_READS,
  needs: { shown: rowsOf('Sessions', seesSession) },
};

export const SESSION_NODE_SESSIONS: RpcMethod<NodeSpecificRequest, IndexedSessions> = {
  name: 'Session.NodeSessions',
  request: NodeSpecificRequest,
  reply: IndexedSessions,
  effect: { does: 'read', object: ({ Node }) => Node },
  needs: { shown: rowsOf('Sessions', seesSession) },
};

/**
 * Session timers run only on the leader, so a renewal on a follower would have no effect. Renewing
 * twice is harmless, so the call may be retried like a read.
 */
export const SESSION_RENEW: RpcMethod<SessionSpecificRequest, IndexedSessions> = {
  name: 'Session.Renew',
  request: SessionSpecificRequest,
  reply: IndexedSessions,
  effect: {
    does: 'change',
    object: ({ SessionID, Session }) => phrase('session', idBeginning(SessionID || Session)),
    isRoutine: true,
  },
  needs: {
    permits: ({ SessionID, Session }, may, stored) => {
      const node = sessionById(stored, SessionID || Session).result?.Node;
      return node === undefined || may.allows('session:write', node);
    },
  },
  routing: { to: 'leader', access: 'read', staleness: 'refused' },
};
