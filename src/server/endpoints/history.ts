/** `History.*` on a server. */

import { unknownMethodText } from '../../rpc/errors.ts';
import { type MethodName, RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/history.ts';
import { serveCopy } from '../history/copy.ts';
import { requireErasable } from '../history/erasure-rights.ts';
import { type HistoryAccess, readerOf, readHistory } from '../history/read.ts';
import { rulesIn, writeRule } from '../history/rules.ts';
import { SEARCH_SLOTS, Slots, UNDO_SLOTS } from '../history/slots.ts';
import { undo } from '../history/undo.ts';
import { NO_LIMIT, type StoreLimit } from '../quota/limit.ts';
import type { Needs, WriteDeps } from './deps.ts';
import { leadingCurrent } from './read.ts';

interface HistoryEndpointDeps extends WriteDeps, Needs<'acls' | 'rpc' | 'replication'> {
  /** Absent: this server keeps no history. */
  readonly history?: HistoryAccess | undefined;
  /** Absent: its store has no quota. */
  readonly storeLimit?: () => StoreLimit;
}

export function historyEndpoints(deps: HistoryEndpointDeps): readonly ServedMethod[] {
  const { datacenter, store, clock, random, consensus, acls, rpc, replication, history } = deps;
  const { storeLimit = () => NO_LIMIT } = deps;
  const [searches, undos] = [new Slots(SEARCH_SLOTS), new Slots(UNDO_SLOTS)];
  const depsOf = ({ name }: MethodName) => {
    if (history === undefined) throw new RpcError(unknownMethodText(name));
    return { datacenter, store, clock, random, consensus, acls, rpc, replication, history };
  };
  return [
    serve(method.HISTORY_READ, async (query, origin) => {
      const all = depsOf(method.HISTORY_READ);
      const caller = await readerOf(all, query, origin);
      return searches.run(caller, query.Token, () => readHistory(all, query, origin));
    }),

    serve(method.HISTORY_UNDO, async (request, origin) => {
      const all = depsOf(method.HISTORY_UNDO);
      const caller = await readerOf(all, request, origin);
      return undos.run(caller, request.Token, () => undo({ ...all, storeLimit }, request, origin));
    }),

    serve(method.HISTORY_COPY, (request, origin) => {
      const { own, isOwnServer } = depsOf(method.HISTORY_COPY).history;
      if (isOwnServer(origin)) return serveCopy(own, request);
      throw new RpcError(`Permission denied: only servers of ${datacenter} may copy its history`);
    }),

    serve(method.HISTORY_SET_RULE, async (request, origin) => {
      if (history !== undefined && request.Kind === 'config') {
        const caller = await readerOf(deps, request, origin);
        await searches.run(caller, request.Token, () =>
          requireErasable(history.own, request, caller, origin),
        );
      }
      await leadingCurrent(deps);
      const reader = store.view();
      await writeRule(
        deps.raftApply,
        { reader, index: reader.appliedIndex, nowMs: clock.now() },
        request,
      );
      return {};
    }),

    // Its effect is the line that is recorded for each command.
    serve(method.HISTORY_NOTE_SIDECAR, () => ({})),

    serve(method.HISTORY_EXCLUSIONS, async () => {
      const excluded = rulesIn(store.view()).filter((rule) => rule.excluded === 'now');
      return { Prefixes: excluded.map(({ name }) => name).sort() };
    }),
  ];
}
