/** Answers DNS messages, from the catalog or through the recursors, whatever transport they use. */

import { textOf } from '../../base/errors/text.ts';
import { CLASS_IN, FLAG, RCODE, TYPE } from '../../wire/dns/constants.ts';
import { ednsRecord } from '../../wire/dns/edns.ts';
import type { DnsMessage, DnsRecord } from '../../wire/dns/message.ts';
import { ASKED_NAME, nameOf } from '../../wire/dns/name.ts';
import { MessageWriter } from '../../wire/dns/write.ts';
import { Repeats } from '../../world/log/repeats.ts';
import { addressText } from './addresses.ts';
import { AnswerMemory } from './answer-memory.ts';
import { CatalogReads } from './catalog-reads.ts';
import { type ComposeDeps, compose } from './compose.ts';
import type { DnsContext } from './context.ts';
import { LookupQueue } from './lookup-queue.ts';
import { preparePointer } from './pointers.ts';
import {
  NO_SUCH_NAME,
  type PlainQuestion,
  type PreparationDeps,
  prepare,
  prepareServers,
} from './preparation.ts';
import { type FixedAnswer, fixedAnswer, type Prepared } from './prepared.ts';
import { labelsBelow, parseQuestionName, type QuestionName, zoneOf } from './question-name.ts';
import type { Recursors, Transport } from './recursors.ts';
import { type Request, readRequest } from './request.ts';
import type { DnsSettings } from './settings.ts';
import { type Records, shortened, UDP_BYTES_DEFAULT } from './truncate.ts';

/** Longest chain of aliases in this zone that is followed. */
const ALIASES_MAX = 3;
/** Most records for the target of an alias, for clients without EDNS. */
const BEHIND_ALIAS_MAX = 5;
const REVERSE_ZONE = 'arpa.';

export interface ResponderDeps {
  readonly context: DnsContext;
  readonly settings: DnsSettings;
  readonly recursors: Recursors;
  /** Returns a different value after each change of the catalog; `null` on client agents. */
  readonly version: (() => unknown) | null;
}

export interface Client {
  readonly address: string;
  readonly transport: Transport;
}

/** `null`: no response is sent. */
export type Answer = Uint8Array | null;

/** Returns a value that equals no other, so that nothing is cached. */
const ALWAYS_ANOTHER = (): unknown => Symbol();

export type Respond = (question: Uint8Array, client: Client) => Answer | Promise<Answer>;

export class Responder {
  readonly #context: DnsContext;
  readonly #settings: DnsSettings;
  readonly #recursors: Recursors;
  readonly #reads: CatalogReads;
  readonly #writer = new MessageWriter();
  readonly #memory: AnswerMemory<Prepared>;
  readonly #pointers: AnswerMemory<FixedAnswer | null>;
  readonly #lookups: LookupQueue<Prepared>;
  readonly #pointerLookups: LookupQueue<FixedAnswer | null>;
  readonly #composing: ComposeDeps;
  /** The same with `alt_domain` as the domain; `null` without one. */
  readonly #composingAlt: ComposeDeps | null;
  readonly #repeats: Repeats;

  constructor({ context, settings, recursors, version }: ResponderDeps) {
    const { clock, random } = context.world;
    this.#context = context;
    this.#settings = settings;
    this.#recursors = recursors;
    this.#reads = new CatalogReads(context, settings);
    // Answers that must come from the leader each time cannot be cached.
    const changes = (settings.allowStale ? version : null) ?? ALWAYS_ANOTHER;
    this.#memory = new AnswerMemory(clock, changes);
    this.#pointers = new AnswerMemory(clock, changes);
    this.#lookups = new LookupQueue(clock);
    this.#pointerLookups = new LookupQueue(clock);
    this.#repeats = new Repeats(clock);
    this.#composing = {
      settings,
      random,
      nowSeconds: () => Math.trunc(clock.now() / 1000),
      sizeOf: (question, records, sharing) =>
        this.#writer.sizeOf({ id: 0, flags: 0, question, authorities: [], ...records }, sharing),
    };
    const { altDomain: domain } = settings;
    const domainName = domain === null ? null : nameOf(domain);
    this.#composingAlt =
      domain === null || domainName === null
        ? null
        : { ...this.#composing, settings: { ...settings, domain, domainName } };
  }

  /** The names in an answer end with the domain of the question, which the client can resolve. */
  #zoneOf(name: string): ComposeDeps {
    const alt = this.#composingAlt;
    const isAlt = alt !== null && zoneOf(this.#settings, name) === alt.settings.domain;
    return isAlt ? alt : this.#composing;
  }

  /** Aborts reads in progress. */
  close(): void {
    this.#reads.close();
  }

  /** Returns a cached answer synchronously; never rejects. */
  answer(bytes: Uint8Array, client: Client): Answer | Promise<Answer> {
    const request = readRequest(bytes);
    if (request === null) return null;
    if (request.kind === 'refusal') return this.#write(request, NO_RECORDS);
    const key = keyOf(request);
    const kept = this.#memory.get(key);
    if (kept !== undefined) return this.#tell(request, kept, client);
    return this.#find(request, bytes, client).catch((error) => {
      this.#failed(error);
      return this.#write({ ...request, flags: request.flags | RCODE.failed }, NO_RECORDS);
    });
  }

  async #find(request: Request, bytes: Uint8Array, client: Client): Promise<Answer> {
    const { type, name } = request.question;
    const { recursors, datacenter } = this.#settings;
    const forwards = recursors.length > 0;
    // DS records belong to the parent zone, which only recursors can look up (RFC 4035, 3.1.4.1).
    if (type === TYPE.DS && forwards) return this.#forward(request, bytes, client);
    if (`.${name.text}`.endsWith(REVERSE_ZONE)) return this.#findPointer(request, bytes, client);
    const labels = labelsBelow(this.#settings, name.text);
    if (labels === null) {
      if (forwards) return this.#forward(request, bytes, client);
      return this.#write({ ...request, flags: request.flags | RCODE.refused }, NO_RECORDS);
    }
    if (type === TYPE.SOA || type === TYPE.NS) {
      return this.#tell(request, await this.#servers(name.text), client);
    }
    if (type === TYPE.AXFR) return this.#tell(request, fixedAnswer(RCODE.notImplemented), client);
    const asked = parseQuestionName(labels, type, datacenter);
    return this.#tell(request, await this.#prepare(request, asked, client), client);
  }

  /** Caches answers that depend only on the catalog of the local datacenter. */
  #prepare(request: Request, asked: QuestionName, client: Client): Promise<Prepared> {
    const { question, edns } = request;
    const subnet = edns?.subnet?.address ?? [];
    const plain: PlainQuestion = {
      name: question.name.text,
      type: question.type,
      from: subnet.length > 0 ? addressText(Uint8Array.from(subnet)) : client.address,
      depth: 0,
      behindAliasMax: edns === null ? BEHIND_ALIAS_MAX : Infinity,
    };
    let aliased = false;
    const resolve = (name: string, depth: number): Promise<readonly DnsRecord[]> => {
      aliased = true;
      return this.#resolve(name, question.type, depth);
    };
    const local =
      (asked.kind === 'service' || asked.kind === 'node') &&
      asked.datacenter === this.#settings.datacenter;
    const key = keyOf(request);
    const subject = nameSubject(asked, plain, client);
    const whole = `${key} ${plain.behindAliasMax} ${asked.kind === 'query' ? plain.from : ''}`;
    return this.#lookups.lookUp(subject, whole, () =>
      this.#memory.make(
        key,
        () => prepare(this.#preparing(plain.name, resolve), plain, asked),
        (made) => local && !aliased && !isFailure(made),
      ),
    );
  }

  #preparing(name: string, resolve: PreparationDeps['resolve']): PreparationDeps {
    const failed = (error: unknown): void => this.#failed(error);
    return { settings: this.#zoneOf(name).settings, reads: this.#reads, resolve, failed };
  }

  #servers(asked: string): Promise<Prepared> {
    const key = `servers ${this.#zoneOf(asked).settings.domain}`;
    const resolve = (name: string, depth: number) => this.#resolve(name, TYPE.ANY, depth);
    const kept = this.#memory.get(key);
    if (kept !== undefined) return Promise.resolve(kept);
    return this.#memory.make(
      key,
      () => prepareServers(this.#preparing(asked, resolve)),
      (made) => made.kind === 'servers' && made.servers.size > 0,
    );
  }

  async #findPointer(request: Request, bytes: Uint8Array, client: Client): Promise<Answer> {
    const { name, type } = request.question;
    const made = this.#pointers.get(name.text);
    const found = made === undefined ? await this.#pointer(name.text, client) : made;
    if (found === null) {
      const forwards = this.#settings.recursors.length > 0;
      return forwards
        ? this.#forward(request, bytes, client)
        : this.#tell(request, NO_SUCH_NAME, client);
    }
    return this.#tell(
      request,
      type === TYPE.SOA ? { ...found, authority: 'named' } : found,
      client,
    );
  }

  #pointer(name: string, { address }: Client): Promise<FixedAnswer | null> {
    const find = () => preparePointer(this.#settings, this.#reads, name);
    // Each of these lookups reads all nodes, whatever its name is.
    return this.#pointerLookups.lookUp(address, name, () =>
      this.#pointers.make(name, find, () => true),
    );
  }

  async #forward(request: Request, bytes: Uint8Array, client: Client): Promise<Answer> {
    const answer = await this.#recursors.ask(bytes, client.transport, this.#settings);
    if (answer !== null) return answer;
    const flags = request.flags | FLAG.recursionAvailable | RCODE.failed;
    const { edns } = request;
    const additionals = edns === null ? [] : [ednsRecord(edns, 'everybody')];
    return this.#write({ ...request, flags }, { ...NO_RECORDS, additionals });
  }

  /** Resolves a name that the catalog has instead of an address, for a question of this type. */
  async #resolve(text: string, type: number, depth: number): Promise<readonly DnsRecord[]> {
    const name = nameOf(text);
    if (name === null) return [];
    const labels = labelsBelow(this.#settings, name.text);
    if (labels === null) return this.#recursors.addresses(name, type, this.#settings);
    if (depth >= ALIASES_MAX) {
      this.#failed(new Error(`more than ${ALIASES_MAX} aliases lead to ${name.text}`));
      return [];
    }
    const wanted = type === TYPE.A || type === TYPE.AAAA ? type : TYPE.ANY;
    const question = { name, type: wanted, class: CLASS_IN };
    const plain: PlainQuestion = {
      name: name.text,
      type: wanted,
      from: '',
      depth: depth + 1,
      behindAliasMax: BEHIND_ALIAS_MAX,
    };
    const deps = this.#preparing(name.text, (next, so) => this.#resolve(next, type, so));
    const asked = parseQuestionName(labels, wanted, this.#settings.datacenter);
    const prepared = await prepare(deps, plain, asked);
    const reception = { question, datagramBytes: UDP_BYTES_DEFAULT };
    const { answers } = compose(this.#composing, prepared, reception);
    return answers.map((one) => (one.name === ASKED_NAME ? { ...one, name } : one));
  }

  #tell(request: Request, prepared: Prepared, { transport }: Client): Uint8Array {
    const { question, edns } = request;
    const datagramBytes = transport === 'udp' ? (edns?.udpBytes ?? UDP_BYTES_DEFAULT) : null;
    const composed = compose(this.#zoneOf(question.name.text), prepared, {
      question,
      datagramBytes,
    });
    let flags = request.flags | FLAG.authoritative | composed.code;
    if (this.#settings.recursors.length > 0) flags |= FLAG.recursionAvailable;
    const scope =
      prepared.kind === 'service' && composed.code === RCODE.ok ? prepared.scope : 'everybody';
    const options = edns === null ? [] : [ednsRecord(edns, scope)];
    const write = ({ answers, additionals }: Records, cut: number): Uint8Array =>
      this.#write(
        { ...request, flags: flags | cut },
        { answers, authorities: composed.authorities, additionals: [...additionals, ...options] },
      );
    const whole = write(composed, composed.cut ? FLAG.truncated : 0);
    const bytesMax = Math.max(datagramBytes ?? Infinity, UDP_BYTES_DEFAULT);
    if (whole.length <= bytesMax) return whole;
    const part = shortened(composed, (records) => write(records, 0).length <= bytesMax);
    // Any instances of a service will do; of other answers the client needs all, over TCP.
    const enough =
      prepared.kind === 'service' && !this.#settings.enableTruncate ? 1 : composed.answers.length;
    return write(part, composed.cut || part.answers.length < enough ? FLAG.truncated : 0);
  }

  #write(
    { id, flags, question }: Pick<DnsMessage, 'id' | 'flags' | 'question'>,
    { answers, authorities, additionals }: Sections,
  ): Uint8Array {
    const message = { id, flags, question, answers, authorities, additionals };
    return this.#writer.write(message, this.#settings.sharing);
  }

  /** Clients retry a failing question again and again: equal errors are logged at intervals. */
  #failed(error: unknown): void {
    const text = textOf(error);
    const times = this.#repeats.happened(text);
    if (times === undefined) return;
    this.#context.log.error('question not answered', { error, ...(times > 1 ? { times } : {}) });
  }
}

type Sections = Pick<DnsMessage, 'answers' | 'authorities' | 'additionals'>;

const NO_RECORDS: Sections = { answers: [], authorities: [], additionals: [] };

function keyOf({ question }: Request): string {
  return `${question.type} ${question.name.text}`;
}

const USUAL_TYPES = new Set<number>([TYPE.A, TYPE.AAAA, TYPE.SRV]);

/**
 * Says which lookups wait for each other. All clients share those for the plain name of a service. Tags,
 * ports and types can be made up in any number, so such questions wait only for those of their own client.
 */
function nameSubject(asked: QuestionName, { name, type }: PlainQuestion, client: Client): string {
  if (asked.kind === 'query') return `${client.address} query ${asked.datacenter} ${asked.query}`;
  if (asked.kind !== 'service') return `${client.address} ${name}`;
  const isPlain = asked.tag === '' && asked.port === undefined && USUAL_TYPES.has(type);
  return `${isPlain ? '' : client.address} service ${asked.datacenter} ${asked.service}`;
}

function isFailure(prepared: Prepared): boolean {
  return prepared.kind === 'fixed' && prepared.code === RCODE.failed;
}
