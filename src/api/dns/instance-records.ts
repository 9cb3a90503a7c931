/** The records of one instance of a service. */

import type { CheckServiceNode, Node, NodeService } from '../../model/catalog/catalog.ts';
import { isMaintenance } from '../../model/catalog/maintenance.ts';
import { TYPE } from '../../wire/dns/constants.ts';
import {
  addressRecord,
  type DnsRecord,
  pointingRecord,
  type RecordOwner,
  serviceRecord,
} from '../../wire/dns/message.ts';
import { type DnsName, nameOf } from '../../wire/dns/name.ts';
import {
  addressBytes,
  answersWith,
  namedPort,
  nodeAddress,
  serviceAddress,
  servicePort,
  type Viewpoint,
} from './addresses.ts';
import { nodeTexts } from './node-texts.ts';
import type { DnsSettings } from './settings.ts';

/** One of the possible answers to a question for a service. */
export interface Choice {
  /** Choices with the same key have the same records. An answer includes only one of them. */
  readonly key: string;
  readonly answers: readonly DnsRecord[];
  readonly additionals: readonly DnsRecord[];
}

export interface InstanceQuestion {
  readonly type: number;
  /** The name in the question, as text. */
  readonly name: string;
  /** Datacenter of the instances; empty for those of a peer. */
  readonly datacenter: string;
  /** The name of the port; absent: the default one. */
  readonly port?: string | undefined;
  /** Seconds. */
  readonly ttl: number;
  readonly settings: DnsSettings;
}

/** Records of names that the catalog has instead of addresses. They are resolved in advance. */
export type Resolved = ReadonlyMap<string, readonly DnsRecord[]>;

interface Instance {
  readonly node: Node;
  readonly service: NodeService;
  readonly weight: number;
  readonly port: number;
}

type Place =
  | { readonly kind: 'node' | 'address'; readonly address: Uint8Array }
  | { readonly kind: 'name'; readonly name: string };

/** The name that the catalog has instead of an address, if it has one. */
export function nameToResolve(entry: CheckServiceNode, asked: InstanceQuestion): string | null {
  const place = placeOf(entry, asked);
  return place?.kind === 'name' ? place.name : null;
}

/** `null` when the instance is no answer to the question. */
export function choiceOf(
  entry: CheckServiceNode,
  asked: InstanceQuestion,
  resolved: Resolved,
): Choice | null {
  const { Node: node, Service: service } = entry;
  const place = placeOf(entry, asked);
  if (node === null || service === null || place === null) return null;
  const named = asked.port === undefined ? undefined : namedPort(service, asked.port);
  const port = named ?? servicePort(service, asked.datacenter, viewOf(asked));
  const instance = { node, service, port, weight: weightOf(entry) };
  if (asked.type === TYPE.SRV) return serviceChoice(instance, place, asked, resolved);
  if (place.kind === 'name') return aliasChoice(place.name, asked, resolved);
  if (!answersWith(asked.type, place.address)) return null;
  const answers = [addressRecord({ ttl: asked.ttl }, place.address)];
  return { key: Buffer.from(place.address).toString('hex'), answers, additionals: [] };
}

function viewOf({ settings, type }: InstanceQuestion): Viewpoint {
  return { datacenter: settings.datacenter, translateWan: settings.translateWan, type };
}

/**
 * The instance's own address, else that of its node. SRV records use the node's name only for its
 * plain address; a tagged address is named `<hex>.addr`.
 */
function placeOf({ Node, Service }: CheckServiceNode, asked: InstanceQuestion): Place | null {
  if (Node === null || Service === null) return null;
  const view = viewOf(asked);
  const own = serviceAddress(Service, asked.datacenter, view);
  const ofNode = nodeAddress(Node, view);
  const address = addressBytes(own || ofNode);
  if (own === '') {
    if (ofNode === '') return null;
    if (address === null) return { kind: 'name', name: ofNode };
    return { kind: ofNode === Node.Address ? 'node' : 'address', address };
  }
  if (address !== null) return { kind: 'address', address };
  // If the instance's address is the name in the question itself, the address of its node is used.
  const nodeBytes = addressBytes(ofNode);
  const isAsked = nameOf(own)?.text === asked.name;
  return isAsked && nodeBytes !== null
    ? { kind: 'node', address: nodeBytes }
    : { kind: 'name', name: own };
}

function aliasChoice(name: string, asked: InstanceQuestion, resolved: Resolved): Choice | null {
  const target = nameOf(name);
  if (target === null) return null;
  const alias = pointingRecord(TYPE.CNAME, { ttl: asked.ttl }, target);
  return {
    key: target.text,
    answers: [alias, ...(resolved.get(name) ?? [])],
    additionals: [],
  };
}

function serviceChoice(
  { node, service, weight, port }: Instance,
  place: Place,
  asked: InstanceQuestion,
  resolved: Resolved,
): Choice | null {
  const { ttl, datacenter, settings } = asked;
  const where = node.PeerName ? `${node.PeerName}.peer` : datacenter;
  const nodeName = nameOf(`${node.Node}.node.${where}.${settings.domain}`);
  const target = targetOf(place, nodeName, asked);
  if (target === null) return null;
  const owner: RecordOwner = { ttl, name: target };
  const addresses =
    place.kind === 'name'
      ? (resolved.get(place.name) ?? [])
      : [addressRecord(owner, place.address)];
  const texts =
    settings.nodeMetaTxt && nodeName !== null ? nodeTexts(node, { ttl, name: nodeName }) : [];
  return {
    key: `${node.Node} ${serviceAddress(service, datacenter, viewOf(asked))} ${port}`,
    answers: [serviceRecord({ ttl }, { weight, port, target })],
    additionals: [...addresses, ...texts],
  };
}

function targetOf(place: Place, nodeName: DnsName | null, asked: InstanceQuestion): DnsName | null {
  if (place.kind === 'name') return nameOf(place.name);
  if (place.kind === 'node') return nodeName;
  const hex = Buffer.from(place.address).toString('hex');
  const where = asked.datacenter && `${asked.datacenter}.`;
  return nameOf(`${hex}.addr.${where}${asked.settings.domain}`);
}

/** By the checks of the node and of the instance. */
function weightOf({ Service, Checks }: CheckServiceNode): number {
  const { Passing, Warning } = Service?.Weights ?? { Passing: 1, Warning: 1 };
  const own = (Checks ?? []).filter(
    ({ ServiceName }) => ServiceName === Service?.Service || ServiceName === '',
  );
  if (own.some(({ CheckID }) => isMaintenance(CheckID))) return 0;
  const states = own.map(({ Status }) => Status);
  if (states.some((state) => !['passing', 'warning', 'critical'].includes(state))) return 1;
  if (states.includes('critical')) return 0;
  return states.includes('warning') ? Warning : Passing;
}
