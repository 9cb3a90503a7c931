/**
 * Clients that follow something for as long as a run lasts, and come back after each failure, as
 * Envoy, Consul's client agents and users of blocking queries do.
 */

import { textOf as errorText } from '../../../src/base/errors/text.ts';
import { typeOf } from '../../../src/mesh/xds/codec.ts';
import { framed, MessageReader } from '../../../src/wire/grpc/frames.ts';
import { statusOf } from '../../../src/wire/grpc/status.ts';
import {
  decodeMessage,
  type Message,
  messageOf,
  numberOf,
  textOf,
} from '../../../src/wire/protobuf.ts';
import { encodeProtobuf, type ProtobufWriter } from '../../../src/wire/protobuf-writer.ts';
import { pause } from '../../../src/world/pause.ts';
import type { Http2Client } from '../../../src/world/world.ts';
import type { Place, User } from './user.ts';

const RETRY_MS = 1_000;
/** Longer than the agent's longest wait, which is ten minutes and a sixteenth. */
const WAIT_LIMIT_MS = 11 * 60_000;
const MESSAGE_BYTES_MAX = 4 * 1024 * 1024;

export abstract class Follower {
  readonly name: string;
  /** Why the latest attempt has ended; `undefined` once an answer has arrived after it. */
  failure: string | undefined = 'no answer yet';
  /** Called for each new view. */
  changed = (): void => {};
  protected readonly user: User;
  protected readonly at: Place;
  protected readonly token: string;

  constructor(name: string, user: User, at: Place, token: string) {
    this.name = `${name} at ${at.name}`;
    this.user = user;
    this.at = at;
    this.token = token;
    void this.#always();
  }

  /** What it has received, as text. It is kept after a failure. */
  abstract get view(): string;

  /** Follows until that fails; resolves to the reason. */
  protected abstract attempt(): Promise<string>;

  protected answered(): void {
    this.failure = undefined;
    this.changed();
  }

  async #always(): Promise<void> {
    for (let pauseMs = 0; ; pauseMs = RETRY_MS) {
      await pause(this.user.world.clock, pauseMs);
      this.failure = await this.attempt().catch(errorText);
    }
  }
}

export interface Reading {
  /** Target with a query, which may be empty: `/v1/kv/a?`. */
  readonly target: string;
  readonly token: string;
  readonly over?: 'http1' | 'http2';
  /** Its `wait`, at most ten minutes. */
  readonly waitMs?: number;
}

/** Repeats a blocking query. */
export class Reader extends Follower {
  view = '';
  readonly #reading: Reading;

  constructor(user: User, at: Place, reading: Reading) {
    super(`${reading.over ?? 'http1'} ${reading.target}`, user, at, reading.token);
    this.#reading = reading;
  }

  protected async attempt(): Promise<string> {
    const { target, token, over = 'http1', waitMs = 600_000 } = this.#reading;
    for (let index = 0; ;) {
      const line = `GET ${target}&index=${index}&wait=${waitMs}ms`;
      const timeoutMs = Math.min(2 * waitMs, WAIT_LIMIT_MS);
      const answer = await this.user[over](this.at, { line, token, timeoutMs });
      if (answer.status !== 200 || answer.index === 0) return `${answer.status} ${answer.text}`;
      this.view = answer.text;
      this.answered();
      // As Consul's manual tells clients to do when an index goes back.
      index = answer.index < index ? 0 : answer.index;
    }
  }
}

/** Resolves to the status of the call, when it has ended; then closes the connection. */
function grpcCall(
  client: Http2Client,
  headers: Readonly<Record<string, string>>,
  first: Uint8Array | 'streamed',
  received: (message: Uint8Array) => void,
) {
  const reader = new MessageReader(MESSAGE_BYTES_MAX);
  let status: ReturnType<typeof statusOf> = null;
  let end = (_: string): void => {};
  const ended = new Promise<string>((resolve) => {
    end = resolve;
  });
  const head = { ':method': 'POST', 'content-type': 'application/grpc', ...headers };
  const call = client.open(head, first, {
    headers: (got) => {
      status = statusOf(got);
    },
    data: (chunk) => {
      for (const message of reader.feed(chunk)) received(message);
    },
    ended: (trailers, error) => {
      status ??= statusOf(trailers);
      client.close();
      end(status === null ? `connection lost: ${error}` : `${status.code} ${status.text}`);
    },
  });
  return { ended, send: (message: Uint8Array) => call.write(framed(message)) };
}

export interface Subject {
  readonly service: string;
  readonly token: string;
  readonly connect?: boolean;
  readonly dc?: string;
}

/** Follows the health of a service over gRPC. Its view has a line for each instance. */
export class Subscriber extends Follower {
  readonly #subject: Subject;
  #instances = new Map<string, string>();
  #index = 0;
  /** The instances of a snapshot that has not ended yet. */
  #snapshot: Map<string, string> | undefined;

  constructor(user: User, at: Place, subject: Subject) {
    const { service, connect, dc = at.dc, token } = subject;
    super(`subscription to ${connect ? 'proxies of ' : ''}${service} in ${dc}`, user, at, token);
    this.#subject = subject;
  }

  get view(): string {
    return [...this.#instances.values()].sort().join('\n');
  }

  protected async attempt(): Promise<string> {
    const { service, token, connect, dc = '' } = this.#subject;
    const client = await this.user.serverClient(this.at);
    const write = (writer: ProtobufWriter): void => {
      writer.integer(1, connect ? 2 : 1);
      writer.text(2, service);
      writer.text(3, token);
      writer.integer(4, this.#index);
      writer.text(5, dc);
    };
    this.#snapshot = this.#index === 0 ? new Map() : undefined;
    const path = { ':path': '/subscribe.StateChangeSubscription/Subscribe' };
    const request = framed(encodeProtobuf(write, null));
    const status = await grpcCall(client, path, request, (bytes) =>
      this.#take(decodeMessage(bytes)),
    ).ended;
    // The server asks for a fresh start after a change of rights or of its store.
    if (status.startsWith('Aborted')) this.#index = 0;
    return status;
  }

  #take(event: Message): void {
    if (numberOf(event, 3) !== 0) {
      this.#snapshot = new Map();
      this.#index = 0;
      return;
    }
    const batch = (messageOf(event, 4) ?? []).map((field) => messageOf([field], 1) ?? []);
    for (const one of [event, ...batch]) update(this.#snapshot ?? this.#instances, one);
    if (this.#snapshot !== undefined && numberOf(event, 2) === 0) return;
    this.#instances = this.#snapshot ?? this.#instances;
    this.#snapshot = undefined;
    this.#index = numberOf(event, 1);
    this.answered();
  }
}

/** `node/id:port status` */
function update(instances: Map<string, string>, event: Message): void {
  const change = messageOf(event, 10);
  if (change === null) return;
  const instance = messageOf(change, 2) ?? [];
  const service = messageOf(instance, 2) ?? [];
  const key = `${textOf(messageOf(instance, 1) ?? [], 2)}/${textOf(service, 2)}`;
  const checks = instance.flatMap((field) => [messageOf([field], 3) ?? []]);
  const isPassing = checks.every((check) => textOf(check, 4) !== 'critical');
  if (numberOf(change, 1) !== 0) instances.delete(key);
  else instances.set(key, `${key}:${numberOf(service, 7)} ${isPassing ? 'passing' : 'critical'}`);
}

const TYPES = {
  clusters: 'type.googleapis.com/envoy.config.cluster.v3.Cluster',
  endpoints: 'type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment',
  listeners: 'type.googleapis.com/envoy.config.listener.v3.Listener',
} as const;
type Kind = keyof typeof TYPES;
const KINDS = Object.keys(TYPES) as readonly Kind[];
const DISCOVERY = 'envoy.service.discovery.v3.';

export interface Proxying {
  readonly proxy: string;
  readonly token: string;
  readonly form: 'changes' | 'whole state';
}

interface Resource {
  readonly version: string;
  /** The resource as an object, with all that is nested in it. */
  readonly value: Readonly<Record<string, unknown>>;
}

interface Response {
  readonly typeUrl: string;
  readonly nonce: string;
  readonly removedResources?: readonly string[];
  readonly resources: readonly {
    version?: string;
    value?: Uint8Array;
    resource?: { value: Uint8Array };
  }[];
}

/** Follows clusters, their endpoints and listeners, as Envoy does. */
export class Envoy extends Follower {
  readonly #proxying: Proxying;
  readonly #held: Readonly<Record<Kind, Map<string, Resource>>> = {
    clusters: new Map(),
    endpoints: new Map(),
    listeners: new Map(),
  };
  /** The clusters whose endpoints the current stream has asked for, and their latest nonce. */
  #asked: readonly string[] = [];
  #endpointsNonce = '';
  #send = (_: object): void => {};

  constructor(user: User, at: Place, proxying: Proxying) {
    super(`xDS (${proxying.form}) of ${proxying.proxy}`, user, at, proxying.token);
    this.#proxying = proxying;
  }

  resources(kind: Kind): readonly Resource['value'][] {
    return [...this.#held[kind]].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, { value }]) => value);
  }

  get view(): string {
    return JSON.stringify(KINDS.map((kind) => this.resources(kind)));
  }

  protected async attempt(): Promise<string> {
    const { proxy, token, form } = this.#proxying;
    const prefix = form === 'changes' ? 'Delta' : '';
    const path = `/${DISCOVERY}AggregatedDiscoveryService/${prefix || 'Stream'}AggregatedResources`;
    const requests = typeOf(`${DISCOVERY}${prefix}DiscoveryRequest`);
    const responses = typeOf(`${DISCOVERY}${prefix}DiscoveryResponse`);
    const client = await this.user.xdsClient(this.at);
    const call = grpcCall(client, { ':path': path, 'x-consul-token': token }, 'streamed', (bytes) =>
      this.#take(responses.decode(bytes) as unknown as Response),
    );
    this.#send = (request) =>
      call.send(requests.encode(requests.fromObject({ node: { id: proxy }, ...request })).finish());
    this.#asked = [];
    this.#endpointsNonce = '';
    this.#send({ typeUrl: TYPES.clusters, initialResourceVersions: this.#versions('clusters') });
    this.#askForEndpoints(this.#versions('endpoints'));
    this.#send({ typeUrl: TYPES.listeners, initialResourceVersions: this.#versions('listeners') });
    return call.ended;
  }

  #versions(kind: Kind): Readonly<Record<string, string>> {
    return Object.fromEntries([...this.#held[kind]].map(([name, { version }]) => [name, version]));
  }

  #take({ typeUrl, nonce, resources, removedResources = [] }: Response): void {
    const kind = KINDS.find((one) => TYPES[one] === typeUrl) as Kind;
    const held = this.#held[kind];
    if (this.#proxying.form === 'whole state' && kind !== 'endpoints') held.clear();
    for (const name of removedResources) held.delete(name);
    const type = typeOf(typeUrl);
    for (const { version = '', resource, value: bytes } of resources) {
      const message = type.decode(resource?.value ?? bytes ?? new Uint8Array());
      const value = type.toObject(message, { json: true, enums: String, longs: Number });
      held.set(value['name'] ?? value['clusterName'], { version, value });
    }
    if (kind === 'endpoints') this.#endpointsNonce = nonce;
    const resourceNames = kind === 'endpoints' ? this.#asked : [];
    this.#send({ typeUrl, responseNonce: nonce, versionInfo: nonce, resourceNames });
    if (kind === 'clusters') this.#askForEndpoints({});
    this.answered();
  }

  #askForEndpoints(initialResourceVersions: object): void {
    const wanted = [...this.#held.clusters]
      .filter(([, { value }]) => value['type'] === 'EDS')
      .map(([name]) => name);
    const more = wanted.filter((name) => !this.#asked.includes(name));
    const less = this.#asked.filter((name) => !wanted.includes(name));
    for (const name of less) this.#held.endpoints.delete(name);
    if (more.length + less.length === 0) return;
    this.#asked = wanted;
    const whole = { resourceNames: wanted, responseNonce: this.#endpointsNonce };
    const changes = { resourceNamesSubscribe: more, resourceNamesUnsubscribe: less };
    const names = this.#proxying.form === 'changes' ? changes : whole;
    this.#send({ typeUrl: TYPES.endpoints, initialResourceVersions, ...names });
  }
}
