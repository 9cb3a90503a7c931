/**
 * Finds intentions whose source is a local service named like `till@shop`, although `shop` is a site
 * or a peer and no such service exists. They have no effect on the caller that their author meant.
 */

import { type Caller, callerOf, callerText, parseCaller } from '../../model/intention/caller.ts';
import { RpcError } from '../../rpc/method.ts';
import {
  configEntries,
  exactIntention,
  matchingIntentions,
  SERVICE_INTENTIONS,
} from '../../state/store/index.ts';
import { nameKey } from '../../state/store/table.ts';
import { servicesTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { outsideKind } from './places.ts';

/** Entries without this byte are not decoded, since the status looks at all of them again and again. */
const AT_SIGN = 0x40;

/** The caller that was probably meant by this source; `undefined` if the source is what it says. */
function meantCaller(reader: StoreReader, { Name, Peer }: Caller): Caller | undefined {
  const meant = parseCaller(Name);
  if (Peer !== '' || meant.Peer === '') return undefined;
  const isPlace = outsideKind(reader, meant.Peer) !== undefined;
  const isService = reader.lookup(servicesTable.by.name, nameKey(Name)).length > 0;
  return isPlace && !isService ? meant : undefined;
}

/** The stored intentions of that kind, each with the caller that it was meant for. */
export function misreadIntentions(reader: StoreReader) {
  const named = configEntries(reader, SERVICE_INTENTIONS).result.filter(({ body }) =>
    body.includes(AT_SIGN),
  );
  return named
    .flatMap(({ Name }) =>
      matchingIntentions(reader, 'destination', Name).result.filter(
        (one) => one.DestinationName === Name,
      ),
    )
    .flatMap((intention) => {
      const meant = meantCaller(reader, callerOf(intention));
      return meant ? { intention, meant } : [];
    });
}

/** Throws an `RpcError` for a new source of that kind. A stored one must not block other changes. */
export function refuseMisreadCallers(
  reader: StoreReader,
  destination: string,
  sources: readonly Caller[],
): void {
  for (const source of sources) {
    const meant = meantCaller(reader, source);
    if (!meant || exactIntention(reader, { source: source.Name, destination }).result) continue;
    throw new RpcError(
      `Bad request: no local service is named ${JSON.stringify(source.Name)}, so this intention would have no effect on ${callerText(meant)}. ` +
        `In the entry service-intentions, write Name = ${JSON.stringify(meant.Name)} and Peer = ${JSON.stringify(meant.Peer)}; or use PUT /v1/connect/intentions/exact`,
    );
  }
}
