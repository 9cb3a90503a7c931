/** `Withdrawal.Compare` on a server. */

import { lineageIn } from '../../federation/replication/identity.ts';
import { stampOf } from '../../federation/replication/verdict.ts';
import { type ServedMethod, serve } from '../../rpc/method.ts';
import { WITHDRAWAL_COMPARE } from '../../rpc/methods/positions.ts';
import { denied } from '../../rpc/needs.ts';
import { caConfiguration } from '../../state/store/read/small-tables.ts';
import { inTurns } from '../../world/turns.ts';
import type { TlsHandshake } from '../../world/world.ts';
import { findDifference, listRules } from '../withdrawals/comparison.ts';
import type { Needs, ReadDeps } from './deps.ts';

export function comparisonOfRights(
  { store, clock, acls, datacenter }: ReadDeps & Needs<'acls'>,
  isServerOf: (peer: TlsHandshake, datacenter: string) => boolean,
): ServedMethod {
  return serve(
    WITHDRAWAL_COMPARE,
    async ({ From, Fingerprints, Epoch, Token }, { tls, signal }) => {
      const isServer = tls !== undefined && isServerOf(tls, From);
      if (acls && !isServer && !(await acls.resolve(Token)).allows('acl:write')) throw denied();
      const view = store.view();
      const own = await inTurns(
        listRules(view, From === datacenter ? 'all' : 'shared'),
        clock,
        signal,
      );
      const difference = await inTurns(findDifference(own, Fingerprints), clock, signal);
      const { appliedIndex } = view;
      const lineage = Epoch === '' ? null : lineageIn(view);
      const clusterId = caConfiguration(view).result?.ClusterID || lineage?.clusterId || '';
      const now = { clusterId, appliedIndex, atMs: clock.now() };
      const Stamp = lineage && stampOf(lineage, now, (epoch) => epoch === Epoch);
      return { ...difference, Index: appliedIndex, Stamp };
    },
  );
}
