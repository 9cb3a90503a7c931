/** Forwards questions that the catalog cannot answer to other DNS servers. */

import { textOf } from '../../base/errors/text.ts';
import { CLASS_IN, FLAG, RCODE, RCODE_MASK, TYPE } from '../../wire/dns/constants.ts';
import type { DnsRecord } from '../../wire/dns/message.ts';
import type { DnsName } from '../../wire/dns/name.ts';
import { readHeader, readMessage } from '../../wire/dns/read.ts';
import { MessageWriter } from '../../wire/dns/write.ts';
import type { Log } from '../../world/log/log.ts';
import { Repeats } from '../../world/log/repeats.ts';
import type { Clock, Endpoint, Network, UdpListener, UdpSocket, World } from '../../world/world.ts';
import { FrameReader, framed } from './frames.ts';
import type { DnsSettings } from './settings.ts';

/** Questions forwarded at a time, each with a socket of its own. Further ones are not forwarded. */
const FORWARDED_MAX = 512;

export type Transport = 'udp' | 'tcp';

type Policy = Pick<DnsSettings, 'recursors' | 'recursorOrder' | 'recursorTimeoutMs'>;

export class Recursors {
  readonly #world: Pick<World, 'clock' | 'network' | 'random'>;
  readonly #log: Log;
  readonly #repeats: Repeats;
  readonly #writer = new MessageWriter();
  #underWay = 0;

  constructor(world: Pick<World, 'clock' | 'network' | 'random'>, log: Log) {
    this.#world = world;
    this.#log = log;
    this.#repeats = new Repeats(world.clock);
  }

  /**
   * Asks the recursors one after the other. Resolves to the first response that says whether the
   * name exists, with only the ID changed to that of the question; to `null` when there is none.
   */
  async ask(
    question: Uint8Array,
    transport: Transport,
    policy: Policy,
  ): Promise<Uint8Array | null> {
    for (const recursor of this.#inOrder(policy)) {
      const answer = await this.#askOne(question, transport, recursor, policy.recursorTimeoutMs);
      if (answer === null) continue;
      const code = (readHeader(answer)?.flags ?? 0) & RCODE_MASK;
      if (code === RCODE.ok || code === RCODE.noSuchName) return answer;
    }
    return null;
  }

  /** The CNAME and address records of a name for a question of this type; empty when no recursor has any. */
  async addresses(name: DnsName, type: number, policy: Policy): Promise<readonly DnsRecord[]> {
    if (policy.recursors.length === 0) return [];
    if (type === TYPE.A || type === TYPE.AAAA) return this.#records(name, type, policy);
    // Other questions, such as for SRV, get IPv6 addresses only for a name that has no others.
    const found = await this.#records(name, TYPE.A, policy);
    if (found.some((record) => record.type === TYPE.A)) return found;
    const other = await this.#records(name, TYPE.AAAA, policy);
    return other.length > 0 ? other : found;
  }

  async #records(name: DnsName, type: number, policy: Policy): Promise<readonly DnsRecord[]> {
    const question = this.#writer.write(
      {
        id: 0,
        flags: FLAG.recursionDesired,
        question: { name, type, class: CLASS_IN },
        answers: [],
        authorities: [],
        additionals: [],
      },
      'whole names',
    );
    const answer = await this.ask(question, 'udp', policy);
    const header = answer === null ? null : readHeader(answer);
    if (answer === null || header === null) return [];
    return readMessage(answer, header).message.answers;
  }

  #inOrder({ recursors, recursorOrder }: Policy): readonly Endpoint[] {
    if (recursorOrder === 'given') return recursors;
    return recursors
      .map((recursor) => ({ recursor, place: this.#world.random.float() }))
      .sort((a, b) => a.place - b.place)
      .map(({ recursor }) => recursor);
  }

  async #askOne(
    question: Uint8Array,
    transport: Transport,
    recursor: Endpoint,
    timeoutMs: number,
  ): Promise<Uint8Array | null> {
    if (this.#underWay >= FORWARDED_MAX) return null;
    this.#underWay += 1;
    const exchange = transport === 'udp' ? overUdp : overTcp;
    const { network, clock, random } = this.#world;
    // A random ID and a port chosen by the system: an attacker must guess both to forge a response.
    const asked = withId(question, random.uint32() & 0xffff);
    try {
      const answer = await exchange({ asked, recursor, timeoutMs, network, clock });
      return withId(answer, idOf(question));
    } catch (error) {
      const times = this.#repeats.happened(`${recursor.address} ${recursor.port}`);
      if (times !== undefined) {
        const repeated = times > 1 ? { times } : {};
        this.#log.warn('recursor does not answer', { recursor, error: textOf(error), ...repeated });
      }
      return null;
    } finally {
      this.#underWay -= 1;
    }
  }
}

interface Exchange {
  readonly asked: Uint8Array;
  readonly recursor: Endpoint;
  readonly timeoutMs: number;
  readonly network: Network;
  readonly clock: Clock;
}

/** Datagrams that do not answer this question are ignored. */
async function overUdp(exchange: Exchange): Promise<Uint8Array> {
  const { asked, recursor, network } = exchange;
  const waiting = new Waiting(exchange);
  const address = recursor.address.includes(':') ? '::' : '0.0.0.0';
  const listener: UdpListener = {
    peer: recursor,
    received: (datagram, from) => {
      const sender = from.port === recursor.port && from.address === recursor.address;
      if (sender && answers(datagram, asked)) waiting.resolve(datagram);
    },
    failed: (error) => waiting.reject(error),
  };
  let socket: UdpSocket | undefined;
  try {
    socket = await network.bindUdp({ address, port: 0 }, listener);
    socket.send(asked, recursor);
    return await waiting.answer;
  } finally {
    waiting.end();
    void socket?.close();
  }
}

async function overTcp(exchange: Exchange): Promise<Uint8Array> {
  const { asked, recursor, network, timeoutMs } = exchange;
  const stream = await network.connectTcp({
    host: recursor.address,
    port: recursor.port,
    timeoutMs,
  });
  const waiting = new Waiting(exchange);
  const frames = new FrameReader();
  stream.listen({
    data: (chunk) => {
      frames.push(chunk);
      const [first] = frames.take(1);
      if (first === undefined) return;
      if (answers(first, asked)) waiting.resolve(first);
      else waiting.reject(new Error('the answer is for another question'));
    },
    closed: (error) => waiting.reject(error ?? new Error('closed without an answer')),
  });
  try {
    stream.write(framed(asked));
    return await waiting.answer;
  } finally {
    waiting.end();
    stream.destroy();
  }
}

/** Waits for a response or for the timeout. */
class Waiting {
  readonly answer: Promise<Uint8Array>;
  readonly end: () => void;
  resolve: (answer: Uint8Array) => void = () => {};
  reject: (error: Error) => void = () => {};

  constructor({ clock, timeoutMs }: Exchange) {
    this.answer = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    // Nothing awaits this promise when a socket could not be opened: its rejection is handled here.
    this.answer.catch(() => {});
    const late = (): void => this.reject(new Error(`no answer within ${timeoutMs} ms`));
    const timer = clock.setTimeout(late, timeoutMs);
    this.end = () => clock.clearTimeout(timer);
  }
}

/** Whether a message is the response to a question: ID, first name and type must be equal. */
function answers(answer: Uint8Array, asked: Uint8Array): boolean {
  const header = readHeader(answer);
  const question = readHeader(asked);
  if (header === null || question === null || header.id !== question.id) return false;
  if ((header.flags & FLAG.response) === 0) return false;
  // A server that refuses a question may leave it out of the response.
  if (header.questions === 0) return (header.flags & RCODE_MASK) !== RCODE.ok;
  const [got, wanted] = [answer, asked].map((bytes) => {
    const one = { ...question, answers: 0, authorities: 0, additionals: 0 };
    return readMessage(bytes, one).message.question;
  });
  return got?.name.text === wanted?.name.text && got?.type === wanted?.type;
}

function idOf(message: Uint8Array): number {
  return ((message[0] as number) << 8) | (message[1] as number);
}

function withId(message: Uint8Array, id: number): Uint8Array {
  const copy = Uint8Array.prototype.slice.call(message);
  copy[0] = id >>> 8;
  copy[1] = id & 0xff;
  return copy;
}
