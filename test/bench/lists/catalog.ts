/** Fills a catalog quickly: registers services and their checks by parallel transactions. */

import type { HttpServer } from '../../interop/raft-server.ts';

/** Consul's limit of operations in one transaction. */
export const OPERATIONS_MAX = 64;
const WRITERS = 8;

/**
 * Registers `services` services with one instance each on `nodes` nodes, with passing checks. Those
 * before `first` are there already.
 */
export async function fillCatalog(
  server: HttpServer,
  nodes: number,
  services: number,
  first = 0,
): Promise<void> {
  await writeAll(server, inGroups(nodes, OPERATIONS_MAX, nodeOperation));
  // Consul 2 refuses a check in the transaction that registers its service.
  for (const part of ['service', 'check'] as const) {
    const operation = (at: number) => instanceOperations(first + at, nodes)[part];
    await writeAll(server, inGroups(services - first, OPERATIONS_MAX, operation));
  }
}

function nodeOperation(at: number): object {
  const Node = {
    Node: nodeName(at),
    Address: `10.0.${at >> 8}.${at & 255}`,
    Meta: { rack: `${at % 10}` },
  };
  return { Node: { Verb: 'set', Node } };
}

function instanceOperations(at: number, nodes: number) {
  const Node = nodeName(at % nodes);
  const name = serviceName(at);
  const Service = {
    ID: `${name}-1`,
    Service: name,
    Tags: ['production', `version-${at % 7}`],
    Meta: { team: `team-${at % 50}` },
    Port: 8_000 + (at % 1_000),
  };
  const Check = {
    Node,
    CheckID: `${name}-alive`,
    Name: 'alive',
    Status: 'passing',
    ServiceID: Service.ID,
  };
  return {
    service: { Service: { Verb: 'set', Node, Service } },
    check: { Check: { Verb: 'set', Check } },
  };
}

export function serviceName(at: number): string {
  return `service-${String(at).padStart(6, '0')}`;
}

function nodeName(at: number): string {
  return `node-${String(at).padStart(4, '0')}`;
}

export function* inGroups(
  count: number,
  size: number,
  operation: (at: number) => object,
): Generator<readonly object[]> {
  for (let from = 0; from < count; from += size) {
    const length = Math.min(size, count - from);
    yield Array.from({ length }, (_, at) => operation(from + at));
  }
}

export async function writeAll(
  server: HttpServer,
  transactions: Iterator<readonly object[]> & Iterable<readonly object[]>,
): Promise<void> {
  const writeOn = async (): Promise<void> => {
    for (let next = transactions.next(); next.done !== true; next = transactions.next()) {
      const { status, text } = await server.ask('/v1/txn', JSON.stringify(next.value));
      if (status !== 200) throw new Error(`a transaction was answered ${status} ${text}`);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, writeOn));
}
