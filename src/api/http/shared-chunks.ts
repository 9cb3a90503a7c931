/**
 * Chunks that are generated once for several readers, each at its own pace. The next chunk is
 * generated when the first reader needs it, so a slow reader does not delay the others.
 */

/** A chunk, and the one after it as soon as a reader has needed that. */
interface Link {
  readonly chunk: Uint8Array;
  next: Promise<Link | undefined> | undefined;
}

export interface SharedChunksOptions {
  /** Beyond this length, only current readers go on, and chunks are freed when all have them. */
  readonly bytesMax: number;
  /** Called once, when new readers can no longer join. */
  readonly closed: (reason: 'complete' | 'too long' | 'failed') => void;
  /** Called before the readers end, with all chunks, unless they are too long. */
  readonly complete: (chunks: readonly Uint8Array[]) => Promise<void>;
}

export class SharedChunks {
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #options: SharedChunksOptions;
  /** Stands before the first chunk. Readers hold later links themselves. */
  #head: Link | undefined = { chunk: new Uint8Array(), next: undefined };
  #sent: Uint8Array[] = [];
  #length = 0;

  constructor(source: AsyncIterable<Uint8Array>, options: SharedChunksOptions) {
    this.#source = source[Symbol.asyncIterator]();
    this.#options = options;
  }

  /** All chunks from the first one on. Not to be called after `closed`. */
  read(): AsyncIterable<Uint8Array> {
    if (this.#head === undefined) throw new Error('the first chunks are gone');
    return this.#from({ link: this.#head });
  }

  /** A generator keeps its arguments until it ends, so it must not get the first link itself. */
  async *#from(reader: { link: Link }): AsyncGenerator<Uint8Array> {
    for (;;) {
      reader.link.next ??= this.#generate();
      const next = await reader.link.next;
      if (next === undefined) return;
      reader.link = next;
      yield next.chunk;
    }
  }

  async #generate(): Promise<Link | undefined> {
    try {
      const { done, value } = await this.#source.next();
      if (done !== true) {
        this.#count(value);
        return { chunk: value, next: undefined };
      }
      if (this.#head !== undefined) await this.#options.complete(this.#sent);
      this.#close('complete');
      return undefined;
    } catch (error) {
      this.#close('failed');
      throw error;
    }
  }

  #count(chunk: Uint8Array): void {
    this.#length += chunk.length;
    if (this.#length > this.#options.bytesMax) this.#close('too long');
    else this.#sent.push(chunk);
  }

  #close(reason: 'complete' | 'too long' | 'failed'): void {
    if (this.#head === undefined) return;
    this.#head = undefined;
    this.#sent = [];
    this.#options.closed(reason);
  }
}
