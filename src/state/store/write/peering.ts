/** Writes of cluster peerings, their roots and secrets, as in Consul 1.13 and later. */

import {
  type Message,
  messageOf,
  numberOf,
  textOf,
  textsOf,
  withField,
} from '../../../wire/protobuf.ts';
import {
  PEERING,
  peeringSecretsTable,
  peeringsTable,
  TRUST_BUNDLE,
  trustBundlesTable,
} from '../later-tables.ts';
import { nameKey } from '../table.ts';
import type { Transaction } from '../transaction.ts';
import { refuse } from './errors.ts';
import { dials, writePeeringSecrets } from './peering-secrets.ts';

/** Values of `Peering.State`. */
const PENDING = 1;
const DELETING = 5;
const TERMINATED = 6;

export function writePeering(tx: Transaction, request: Message): null {
  const given = messageOf(request, 1) ?? [];
  const id = textOf(given, PEERING.ID);
  const name = textOf(given, PEERING.Name);
  if (id === '') refuse('Missing Peering ID');
  if (name === '') refuse('Missing Peering Name');
  if ((stateOf(given) === DELETING) !== hasDeletionTime(given)) {
    refuse('Deletion time and state of the peering do not agree');
  }
  const before = peeringOfName(tx, name);
  if (before !== undefined && endsAgain(before, given)) return null;
  const peering = before === undefined ? created(tx, given) : changed(tx, before, given);
  if (!isActive(peering)) tx.remove(peeringSecretsTable, id);
  tx.put(peeringsTable, peering);
  writePeeringSecrets(tx, messageOf(request, 2) ?? []);
  tx.bump(peeringsTable.name);
  return null;
}

/** Whether a peering that is being deleted, or has ended, is deleted or terminated again. */
function endsAgain(before: Message, given: Message): boolean {
  const from = stateOf(before);
  const to = stateOf(given);
  if (from === DELETING) return to === DELETING || to === TERMINATED;
  return from === TERMINATED && to === TERMINATED;
}

function created(tx: Transaction, given: Message): Message {
  if (tx.first(peeringsTable, textOf(given, PEERING.ID)) !== undefined) {
    refuse(`A peering already exists with the ID "${textOf(given, PEERING.ID)}"`);
  }
  if (!isActive(given)) refuse('cannot create a new peering marked for deletion');
  const peering = withField(given, PEERING.State, stateOf(given) || PENDING);
  return withIndexes(peering, tx.index, tx.index);
}

function changed(tx: Transaction, before: Message, given: Message): Message {
  if (dials(before) !== dials(given)) refuse('Cannot switch peering dialing mode');
  if (textOf(before, PEERING.ID) !== textOf(given, PEERING.ID)) {
    refuse(`A peering already exists with the name "${textOf(given, PEERING.Name)}"`);
  }
  if (stateOf(before) === DELETING) refuse('cannot write to peering that is marked for deletion');
  let peering = withField(given, PEERING.State, stateOf(given) || stateOf(before));
  const remote = messageOf(before, PEERING.Remote);
  if (remote !== null && (messageOf(given, PEERING.Remote) ?? []).length === 0) {
    peering = withField(peering, PEERING.Remote, remote);
  }
  peering = withField(peering, PEERING.StreamStatus);
  return withIndexes(peering, numberOf(before, PEERING.CreateIndex), tx.index);
}

export function deletePeering(tx: Transaction, request: Message): null {
  const peering = peeringOfName(tx, textOf(request, 1));
  if (peering === undefined) return null;
  if (isActive(peering)) refuse('cannot delete a peering without first marking for deletion');
  tx.remove(peeringsTable, peeringsTable.key(peering));
  tx.bump(peeringsTable.name);
  return null;
}

export function terminatePeering(tx: Transaction, request: Message): null {
  const peering = tx.first(peeringsTable, textOf(request, 1));
  if (peering === undefined) return null;
  const ended = withField(peering, PEERING.State, TERMINATED);
  tx.put(peeringsTable, withField(ended, PEERING.ModifyIndex, tx.index));
  tx.bump(peeringsTable.name);
  return null;
}

export function writeTrustBundle(tx: Transaction, request: Message): null {
  const bundle = messageOf(request, 1) ?? [];
  const name = textOf(bundle, TRUST_BUNDLE.PeerName);
  if (name === '') refuse('missing peer name');
  const peering = peeringOfName(tx, name);
  if (peering === undefined) {
    return refuse(`cannot write peering trust bundle for unknown peering ${name}`);
  }
  if (stateOf(peering) === DELETING) refuse('cannot write to peering that is marked for deletion');
  const roots = textsOf(bundle, TRUST_BUNDLE.RootPEMs).map((pem) =>
    pem.endsWith('\n') ? pem : `${pem}\n`,
  );
  const renewed = withField(peering, PEERING.PeerCAPems, ...roots);
  tx.put(peeringsTable, withField(renewed, PEERING.ModifyIndex, tx.index));
  const before = tx.first(trustBundlesTable, nameKey(name));
  const createIndex = before === undefined ? tx.index : numberOf(before, TRUST_BUNDLE.CreateIndex);
  const dated = withField(bundle, TRUST_BUNDLE.CreateIndex, createIndex);
  tx.put(trustBundlesTable, withField(dated, TRUST_BUNDLE.ModifyIndex, tx.index));
  tx.bump(peeringsTable.name, trustBundlesTable.name);
  return null;
}

export function deleteTrustBundle(tx: Transaction, request: Message): null {
  if (tx.remove(trustBundlesTable, nameKey(textOf(request, 1)))) tx.bump(trustBundlesTable.name);
  return null;
}

function peeringOfName(tx: Transaction, name: string): Message | undefined {
  return tx.lookup(peeringsTable.by.name, nameKey(name))[0];
}

function withIndexes(peering: Message, createIndex: number, modifyIndex: number): Message {
  const dated = withField(peering, PEERING.CreateIndex, createIndex);
  return withField(dated, PEERING.ModifyIndex, modifyIndex);
}

function stateOf(peering: Message): number {
  return numberOf(peering, PEERING.State);
}

function hasDeletionTime(peering: Message): boolean {
  return (messageOf(peering, PEERING.DeletedAt) ?? []).length > 0;
}

function isActive(peering: Message): boolean {
  return stateOf(peering) !== TERMINATED && !hasDeletionTime(peering);
}
