/**
 * Secrets of peerings. One establishes the peering, another opens its stream. A new stream secret
 * is pending until it is promoted.
 */

import { type Message, messageOf, textOf, textsOf, withField } from '../../../wire/protobuf.ts';
import { PEERING, peeringSecretsTable, peeringsTable, SECRETS } from '../later-tables.ts';
import type { Transaction } from '../transaction.ts';
import { refuse } from './errors.ts';

/** Field numbers of `SecretsWriteRequest`: which change it is. */
const REQUEST = { PeerID: 1, Generate: 2, Exchange: 3, Promote: 4, Establish: 5 } as const;

/** The secret that establishes the peering, and the active and pending secret of its stream. */
export interface Secrets {
  readonly establishment: string;
  readonly active: string;
  readonly pending: string;
}

/** Applies a `SecretsWriteRequest`; one without a change does nothing. */
export function writePeeringSecrets(tx: Transaction, request: Message): null {
  const changes = [REQUEST.Generate, REQUEST.Exchange, REQUEST.Promote, REQUEST.Establish];
  const change = changes.find((number) => messageOf(request, number) !== null);
  if (change === undefined) return null;
  const id = textOf(request, REQUEST.PeerID);
  const peering = tx.first(peeringsTable, id);
  if (peering === undefined) return refuse(`unknown peering "${id}" for secret`);
  if (dials(peering) !== (change === REQUEST.Establish)) {
    refuse('invalid request type for the secrets of this side of a peering');
  }
  const given = messageOf(request, change) ?? [];
  const kept = tx.first(peeringSecretsTable, id);
  tx.put(peeringSecretsTable, encoded(id, changed(secretsOf(kept), change, given)));
  return null;
}

function changed(before: Secrets, change: number, given: Message): Secrets {
  const first = textOf(given, 1);
  switch (change) {
    case REQUEST.Generate:
      return { ...before, establishment: first };
    case REQUEST.Exchange:
      if (before.establishment === '' || before.establishment !== first) {
        refuse('invalid establishment secret');
      }
      return { ...before, establishment: '', pending: textOf(given, 2) };
    case REQUEST.Promote:
      if (before.pending !== first) refuse('invalid pending stream secret');
      return { ...before, active: first, pending: '' };
    default:
      return { establishment: '', active: first, pending: '' };
  }
}

export function secretsOf(row: Message | undefined): Secrets {
  const stream = messageOf(row ?? [], SECRETS.Stream) ?? [];
  return {
    establishment: textOf(messageOf(row ?? [], SECRETS.Establishment) ?? [], 1),
    active: textOf(stream, 1),
    pending: textOf(stream, 2),
  };
}

function encoded(id: string, { establishment, active, pending }: Secrets): Message {
  const stream = withField(withField([], 1, active), 2, pending);
  const row = withField([], SECRETS.PeerID, id);
  const opened = establishment === '' ? [] : [withField([], 1, establishment)];
  const withOpening = withField(row, SECRETS.Establishment, ...opened);
  return withField(withOpening, SECRETS.Stream, ...(stream.length === 0 ? [] : [stream]));
}

/** Whether this side opens the connection: it does if it has the addresses of the other side. */
export function dials(peering: Message): boolean {
  const { PeerServerAddresses, ManualServerAddresses } = PEERING;
  return [PeerServerAddresses, ManualServerAddresses].some((n) => textsOf(peering, n).length > 0);
}
