/** Keeps the status of API gateways and routes, and the bound entries, after writes of entries. */

import { bindingChanges } from '../../model/api-gateway/status.ts';
import { ConfigEntryRequest } from '../../model/config-entry/config-entry.ts';
import { ChainError } from '../../model/discovery-chain/chain-error.ts';
import { type ChainHead, chainChecker } from '../../model/discovery-chain/compile.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { configEntries } from '../../state/store/index.ts';
import { chainEntries } from '../../state/store/read/chain-entries.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { ANYWHERE } from '../../state/store/write/chain-rules.ts';
import type { WriteDeps } from './deps.ts';

/** Neither a gateway, a route, a certificate, nor a part of a discovery chain. */
const UNRELATED =
  /^(service-intentions|(ingress|terminating)-gateway|mesh|exported-services|jwt-provider)$/;
/** Other writes may come between two rounds; the last of them finishes the work. */
const ROUNDS_MAX = 3;

/** Must be called after each write or deletion, with its kind. */
export async function bindGateways(deps: WriteDeps, kind: string): Promise<void> {
  if (UNRELATED.test(kind)) return;
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const view = deps.store.view();
    const rowsOf = (one: string) => configEntries(view, one).result;
    const changes = bindingChanges(rowsOf, protocolsIn(view), deps.clock.now());
    if (changes.length === 0) return;
    await Promise.all(
      changes.map(({ Op, Entry }) => {
        const command = { Kind: Entry.Kind, Datacenter: deps.datacenter, Op, Token: '', Entry };
        return deps.raftApply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, command);
      }),
    );
  }
}

function protocolsIn(view: StoreReader): (service: string) => string | Error {
  const known = new Map<string, string | Error>();
  const check = chainChecker(ANYWHERE, chainEntries(view));
  return (service) => {
    const protocol = known.get(service) ?? chainProtocol(check, service);
    known.set(service, protocol);
    return protocol;
  };
}

function chainProtocol(check: (service: string) => ChainHead, service: string): string | Error {
  try {
    return check(service).protocol;
  } catch (error) {
    if (error instanceof ChainError) return error;
    throw error;
  }
}
