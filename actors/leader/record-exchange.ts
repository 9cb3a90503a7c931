/** Binds the exchange between leaders to one record: the charter, the expulsions, the secrets or the withdrawals. */

import { type AnyEventObject, fromCallback, fromPromise } from 'xstate';
import {
  type Outcome,
  type Partners,
  recordExchangeMachine,
} from '../../machines/leader/record-exchange.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Clock } from '../../src/world/world.ts';

export interface ExchangedRecord {
  /** Names the record in the log. */
  readonly name: string;
  readonly partners: () => Partners;
  /** Makes the calls of one exchange, and stores what they bring. */
  readonly exchangeWith: (datacenter: string, signal: AbortSignal) => Promise<unknown>;
  /** For a record that must not wait for the next round: reports its version, and each new one. */
  readonly watch?: (changed: (version: number) => void) => () => void;
}

export function createRecordExchangeActor(
  { clock, log }: { readonly clock: Clock; readonly log: Log },
  { name, partners, exchangeWith, watch }: ExchangedRecord,
): typeof recordExchangeMachine {
  const attempt = async (datacenter: string, signal: AbortSignal): Promise<Outcome> => {
    try {
      await exchangeWith(datacenter, signal);
      return { datacenter, answered: true, atMs: clock.monotonic() };
    } catch (error) {
      // The link to that datacenter reports an outage, so this is only a detail.
      log.debug(`cannot exchange the ${name} with a datacenter`, { datacenter, error });
      return { datacenter, answered: false, atMs: clock.monotonic() };
    }
  };
  return recordExchangeMachine.provide({
    actors: {
      watch: fromCallback<AnyEventObject, number | null>(({ input, sendBack }) => {
        let known = input;
        return watch?.((version) => {
          known ??= version;
          if (version !== known) sendBack({ type: 'record.changed' });
        });
      }),
      plan: fromPromise(async () => ({ nowMs: clock.monotonic(), ...partners() })),
      exchange: fromPromise<readonly Outcome[], readonly string[]>(({ input, signal }) =>
        Promise.all(input.map((datacenter) => attempt(datacenter, signal))),
      ),
    },
    actions: {
      announceFailure: (_, { error }) =>
        log.error(`cannot read the ${name} for other datacenters, will retry`, { error }),
    },
  });
}
