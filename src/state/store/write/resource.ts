/** Resources of Consul's experiment `resource-apis`. They are stored, but not offered. */

import { type Message, messageOf, numberOf, textOf, withField } from '../../../wire/protobuf.ts';
import { RESOURCE, RESOURCE_ID, resourceKey, resourcesTable } from '../later-tables.ts';
import type { Transaction } from '../transaction.ts';
import { refuse } from './errors.ts';

const OPERATION = { Type: 1, Write: 2, Delete: 3 } as const;
const WRITE = 1;
const DELETE = 2;
const STALE = "CAS operation failed because the given version doesn't match what is stored";

export function applyResourceOperation(tx: Transaction, operation: Message): null {
  const type = numberOf(operation, OPERATION.Type);
  if (type === WRITE) {
    writeResource(tx, messageOf(messageOf(operation, OPERATION.Write) ?? [], 1) ?? []);
  } else if (type === DELETE) {
    const request = messageOf(operation, OPERATION.Delete) ?? [];
    deleteResource(tx, messageOf(request, 1) ?? [], textOf(request, 2));
  } else {
    refuse(`unexpected request type: ${type}`);
  }
  return null;
}

/** A write must contain the version that it replaces. */
function writeResource(tx: Transaction, resource: Message): void {
  const before = tx.first(resourcesTable, resourcesTable.key(resource));
  if (before !== undefined && uidOf(before) !== uidOf(resource)) {
    refuse("write failed because the given uid doesn't match what is stored");
  }
  const stored = before === undefined ? '' : textOf(before, RESOURCE.Version);
  if (textOf(resource, RESOURCE.Version) !== stored) refuse(STALE);
  tx.put(resourcesTable, withField(resource, RESOURCE.Version, String(tx.index)));
}

function deleteResource(tx: Transaction, id: Message, version: string): void {
  const key = resourceKey(id);
  const before = tx.first(resourcesTable, key);
  if (before === undefined || uidOf(before) !== textOf(id, RESOURCE_ID.Uid)) return;
  if (textOf(before, RESOURCE.Version) !== version) refuse(STALE);
  tx.remove(resourcesTable, key);
}

function uidOf(resource: Message): string {
  return textOf(messageOf(resource, RESOURCE.ID) ?? [], RESOURCE_ID.Uid);
}
