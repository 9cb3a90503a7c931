/** A leader with a history, whose undos write through the usual methods. */

import { UndoRequest } from '../../../src/model/history/undo.ts';
import type { RpcCaller } from '../../../src/rpc/method.ts';
import { HISTORY_UNDO } from '../../../src/rpc/methods/history.ts';
import { configEntryEndpoints } from '../../../src/server/endpoints/config-entry.ts';
import { intentionEndpoints } from '../../../src/server/endpoints/intention.ts';
import { kvsEndpoints } from '../../../src/server/endpoints/kvs.ts';
import { txnEndpoints } from '../../../src/server/endpoints/txn.ts';
import { kvsTable } from '../../../src/state/store/tables.ts';
import type { ServerSetup } from '../../support/store/simulated-server.ts';
import { callerOf, depsOf, historyCaller, POLICIES_AS_SECRETS } from './datacenter.ts';
import { started } from './server.ts';

type Asked = Partial<UndoRequest>;

/** The history begins at `T0` with the write 1. A request with a `Token` is made under ACLs. */
export async function setUp(setup: ServerSetup = {}) {
  const server = await started();
  server.reap(0);
  server.clock.pass(1);
  const deps = depsOf(server, { connect: { enabled: true, primary: true } });
  const write = callerOf(
    [kvsEndpoints, txnEndpoints, configEntryEndpoints, intentionEndpoints].flatMap((group) =>
      group(deps),
    ),
  );
  const calls: { name: string; request: unknown }[] = [];
  /** By its number, what happens just before a write of the undo. It may return the reply. */
  const before: Record<number, () => unknown> = {};
  const rpc: RpcCaller = {
    call: async (method, request) =>
      (before[calls.push({ name: method.name, request })]?.() as never) ?? write(method, request),
  };
  const undo = (asked: Asked) => {
    const acls = asked.Token === undefined ? null : POLICIES_AS_SECRETS;
    return historyCaller(server, { rpc, acls, ...setup })(HISTORY_UNDO, UndoRequest.of(asked));
  };
  return {
    ...{ server, undo, calls, before, write },
    undoLast: (asked: Asked = {}) => undo({ Index: server.index, ...asked }),
    keys: () =>
      [...server.view.rows(kvsTable)]
        .map(({ Key, Value }) => `${Key}=${Buffer.from(Value ?? [])}`)
        .join(' '),
  };
}
