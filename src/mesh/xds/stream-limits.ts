/**
 * What streams may make the agent remember. A stream needs no token before there is a configuration
 * for it, and a proxy may connect before it is registered.
 */

import type { ProxyRequest } from './protocol.ts';

/** Streams of proxies that are not registered here; all other places are kept for those that are. */
export const UNREGISTERED_MAX = 1_000;
const UNREGISTERED_BYTES_MAX = 16 * 1024 * 1024;
/** What remembering a name costs besides its letters. */
const NAME_OVERHEAD_BYTES = 100;

const TYPES_MAX = 16;
export const NAMES_MAX = 100_000;
const NAME_LENGTH_MAX = 2_048;

/** The subscriptions of a stream, by type. */
type Subscriptions = ReadonlyMap<string, { readonly names: ReadonlySet<string> }>;

function textsOf({ type, names, known }: ProxyRequest, proxy: string): readonly string[] {
  const texts = [proxy, type];
  for (const name of names) texts.push(name);
  for (const name in known) texts.push(name, known[name] ?? '');
  return texts;
}

/** Why a request is refused; `null` if it is within the limits. */
export function requestViolation(
  subscriptions: Subscriptions,
  request: ProxyRequest,
  proxy: string,
): string | null {
  const before = subscriptions.get(request.type)?.names;
  if (before === undefined && subscriptions.size >= TYPES_MAX) {
    return `a stream may subscribe to at most ${TYPES_MAX} types of resources`;
  }
  const added = request.names.filter((name) => before?.has(name) !== true).length;
  if (Math.max((before?.size ?? 0) + added, Object.keys(request.known).length) > NAMES_MAX) {
    return `a stream may subscribe to at most ${NAMES_MAX} resources of a type`;
  }
  if (textsOf(request, proxy).some(({ length }) => length > NAME_LENGTH_MAX)) {
    return `names and versions may have at most ${NAME_LENGTH_MAX} characters`;
  }
  return null;
}

/** The streams that wait for a registration, with the bytes that each has made the agent keep. */
export class UnregisteredStreams<Stream> {
  readonly #streams = new Map<Stream, number>();
  #bytes = 0;

  /**
   * Counts a request of such a stream. Returns the streams that must end to make room: the oldest,
   * so that a proxy which is about to be registered is not kept out by forgotten ones.
   */
  count(stream: Stream, request: ProxyRequest, proxy: string): readonly Stream[] {
    let bytes = 0;
    for (const { length } of textsOf(request, proxy)) bytes += length + NAME_OVERHEAD_BYTES;
    const own = (this.#streams.get(stream) ?? 0) + bytes;
    if (own > UNREGISTERED_BYTES_MAX) return [stream];
    this.#streams.set(stream, own);
    this.#bytes += bytes;
    const ended: Stream[] = [];
    for (const oldest of this.#streams.keys()) {
      if (this.#streams.size <= UNREGISTERED_MAX && this.#bytes <= UNREGISTERED_BYTES_MAX) break;
      this.forget(oldest);
      ended.push(oldest);
    }
    return ended;
  }

  forget(stream: Stream): void {
    this.#bytes -= this.#streams.get(stream) ?? 0;
    this.#streams.delete(stream);
  }
}
