/** A large catalog: each node has ten instances with a check each, and one service is on all. */

import type { HttpServer } from '../../interop/raft-server.ts';
import { inGroups, OPERATIONS_MAX, writeAll } from '../lists/catalog.ts';

export const LARGE_SERVICE = 'everywhere';
export const TAGS = 50;
const PER_NODE = 10;
/** Instances of each other service. */
const SMALL_INSTANCES = 45;

/** One of the instances on a node; the first is that of the large service. */
export interface Place {
  readonly node: number;
  readonly slot: number;
}

export class LargeCatalog {
  readonly nodes: number;
  /** Number of services besides the large one. */
  readonly smallServices: number;

  constructor(nodes: number) {
    this.nodes = nodes;
    this.smallServices = Math.max(PER_NODE, Math.floor((nodes * (PER_NODE - 1)) / SMALL_INSTANCES));
  }

  async fill(server: HttpServer): Promise<void> {
    const write = (count: number, operation: (at: number) => object) =>
      writeAll(server, inGroups(count, OPERATIONS_MAX, operation));
    const placeOf = (at: number) => ({ node: Math.floor(at / PER_NODE), slot: at % PER_NODE });
    await write(this.nodes, (at) => {
      const Node = { Node: nodeName(at), Address: `10.0.${at >> 8}.${at & 255}` };
      return { Node: { Verb: 'set', Node } };
    });
    await write(this.nodes * PER_NODE, (at) => this.setInstance(placeOf(at), 0));
    await write(this.nodes * PER_NODE, (at) => this.setCheck(placeOf(at), 0));
  }

  /** An instance of the small service with this number. */
  placeOfSmall(service: number): Place {
    return { node: Math.floor(service / (PER_NODE - 1)), slot: 1 + (service % (PER_NODE - 1)) };
  }

  serviceAt({ node, slot }: Place): string {
    if (slot === 0) return LARGE_SERVICE;
    return `small-${(node * (PER_NODE - 1) + slot - 1) % this.smallServices}`;
  }

  /** An operation of a transaction. Each `version` is a change. */
  setInstance(place: Place, version: number): object {
    const name = this.serviceAt(place);
    const Tags = ['production', `tag-${place.node % TAGS}`];
    const Service = { ID: name, Service: name, Tags, Meta: { version: `${version}` }, Port: 8_000 };
    return { Service: { Verb: 'set', Node: nodeName(place.node), Service } };
  }

  setCheck(place: Place, version: number, Status = 'passing'): object {
    const ServiceID = this.serviceAt(place);
    const Node = nodeName(place.node);
    const Check = {
      Node,
      CheckID: ServiceID,
      Name: 'alive',
      ServiceID,
      Status,
      Output: `${version}`,
    };
    return { Check: { Verb: 'set', Check } };
  }
}

export function nodeName(at: number): string {
  return `node-${String(at).padStart(5, '0')}`;
}
