/**
 * Finds intentions whose source is a local service named like `till@shop`, although `shop` is a site
 * or a peer and no such service exists. They have no effect on the caller that their author meant.
 * It also refuses new intentions that name a service of another place in a way that has no effect.
 */

import { PLACE_KINDS } from '../../model/federation/place-kinds.ts';
import {
  type Caller,
  callerOf,
  callerText,
  isSameCaller,
  parseCaller,
} from '../../model/intention/caller.ts';
import { expiryViolation } from '../../model/intention/expiry.ts';
import { namesPeople, peopleSourceViolation } from '../../model/people/names.ts';
import { RpcError } from '../../rpc/method.ts';
import {
  configEntries,
  exactIntention,
  matchingIntentions,
  SERVICE_INTENTIONS,
  serviceIntentions,
} from '../../state/store/index.ts';
import { nameKey } from '../../state/store/table.ts';
import { servicesTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { outsideKind } from './places.ts';
import { hubIn } from './records.ts';

/** Entries without this byte are not decoded, since the status looks at all of them again and again. */
const AT_SIGN = 0x40;

/** The caller that was probably meant by this source; `undefined` if the source is what it says. */
function meantCaller(reader: StoreReader, { Name, Peer }: Caller): Caller | undefined {
  const meant = parseCaller(Name);
  if (Peer !== '' || meant.Peer === '') return undefined;
  const isPlace = outsideKind(reader, meant.Peer) !== undefined;
  return isPlace && !isService(reader, Name) ? meant : undefined;
}

function isService(reader: StoreReader, name: string): boolean {
  return reader.lookup(servicesTable.by.name, nameKey(name)).length > 0;
}

/** `stock.shop`, as `reach` names a service of another place. */
const DOTTED = /^(?<Name>[^.@/]+)\.(?<Peer>[\w-]+)$/;

/** As `meantCaller`, for that spelling. Consul's users have dots in names, so a peer does not count. */
function meantByDot(reader: StoreReader, { Name: text, Peer: given }: Caller): Caller | undefined {
  const { Name, Peer } = DOTTED.exec(text)?.groups ?? {};
  if (given !== '' || Name === undefined || Peer === undefined || namesPeople(text))
    return undefined;
  const meant = { Name, Peer: Peer.toLowerCase() };
  const kind = outsideKind(reader, meant.Peer);
  const isLinked = kind !== undefined && PLACE_KINDS[kind].way === 'link';
  return isLinked && !isService(reader, text) ? meant : undefined;
}

/** The parts of a name that are compared with the places. */
const PARTS_MAX = 4;

/** As `meantCaller`, for guessed spellings such as `till@shop.east`, `shop:till` or `shop@till`. */
function meantByGuess(reader: StoreReader, { Name: text, Peer: given }: Caller) {
  if (given !== '' || !/[@:]/.test(text) || namesPeople(text)) return undefined;
  const parts = text.split(/[@:./]/, PARTS_MAX).filter((part) => part !== '');
  const place = parts.findLast((part) => outsideKind(reader, part.toLowerCase()) !== undefined);
  const Name = parts.find((part) => part !== place && part !== 'peer');
  if (place === undefined || Name === undefined || isService(reader, text)) return undefined;
  return { Name, Peer: place.toLowerCase() };
}

function meantService(reader: StoreReader, named: Caller): Caller | undefined {
  return meantCaller(reader, named) ?? meantByDot(reader, named) ?? meantByGuess(reader, named);
}

/**
 * Throws an `RpcError` for a destination such as `printer.shop`, unless it has intentions already.
 * Intentions apply only where their destination runs, so one that is stored here would have no effect.
 */
function refuseForeignDestination(reader: StoreReader, destination: string): void {
  const meant = meantService(reader, { Name: destination, Peer: '' });
  if (!meant || serviceIntentions(reader, destination).result) return;
  throw new RpcError(
    `Bad request: no local service is named ${JSON.stringify(destination)}, and only the intentions in ${meant.Peer} decide who may call its ${meant.Name}. ` +
      `Use the destination ${JSON.stringify(meant.Name)} there, with a caller such as CALLER@PLACE; a hub reaches its site with -datacenter`,
  );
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

/** No laptop can dial a site, so all people who call there are those of its hub. */
export function ownPeopleViolation(
  reader: StoreReader,
  { Name, Peer }: Caller,
): string | undefined {
  const hub = Peer === '' && namesPeople(Name) ? hubIn(reader) : null;
  if (hub === null) return undefined;
  return `people log in at the hub of this site, so write ${callerText({ Name, Peer: hub.name })}`;
}

/**
 * Throws an `RpcError` for a call on which the intentions of this place cannot decide, such as that of `guest:bob` to
 * `xray.clinic`. To find no intention for it would pass for a denial. `source` is written as users do.
 */
export function refuseMisplacedCall(
  reader: StoreReader,
  source: string,
  destination: string,
): void {
  refuseForeignDestination(reader, destination);
  const violation = ownPeopleViolation(reader, parseCaller(source));
  if (violation !== undefined) throw new RpcError(`Bad request: ${violation}`);
}

function isStored(reader: StoreReader, source: Caller, destination: string): boolean {
  const sources = serviceIntentions(reader, destination).result?.Sources ?? [];
  return sources.some((one) => isSameCaller(one, source));
}

/** Throws an `RpcError` for a new source of that kind. A stored one must not block other changes. */
export function refuseMisreadCallers(
  reader: StoreReader,
  destination: string,
  sources: readonly (Caller & { readonly ExpiresAt?: string })[],
): void {
  refuseForeignDestination(reader, destination);
  for (const source of sources) {
    const violation =
      expiryViolation(source) ??
      peopleSourceViolation(source.Name) ??
      ownPeopleViolation(reader, source);
    const meant = meantService(reader, source);
    if (
      violation !== undefined &&
      !meant &&
      (source.ExpiresAt || !isStored(reader, source, destination))
    )
      throw new RpcError(`Bad request: ${violation}`);
    if (!meant || exactIntention(reader, { source: source.Name, destination }).result) continue;
    throw new RpcError(
      `Bad request: no local service is named ${JSON.stringify(source.Name)}, so this intention would have no effect on ${callerText(meant)}. ` +
        `In the entry service-intentions, write Name = ${JSON.stringify(meant.Name)} and Peer = ${JSON.stringify(meant.Peer)}; or use PUT /v1/connect/intentions/exact`,
    );
  }
}
