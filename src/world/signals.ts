/**
 * Abort signals for waits that come in thousands. One of Node's own takes three times as long
 * to make, listen to and abort.
 */

type Listener = (event: Event) => void;

const NONE: readonly Listener[] = [];

/** The part of `AbortSignal` that waits use, ours and those of Node's modules. */
class LightSignal {
  aborted = false;
  reason: unknown;
  /** Nearly always none or one. */
  #listeners = NONE;

  throwIfAborted(): void {
    if (this.aborted) throw this.reason;
  }

  addEventListener(_type: 'abort', listener: Listener): void {
    if (this.aborted || this.#listeners.includes(listener)) return;
    this.#listeners = [...this.#listeners, listener];
  }

  removeEventListener(_type: 'abort', listener: Listener): void {
    this.#listeners = this.#listeners.filter((other) => other !== listener);
  }

  abort(reason: unknown): void {
    if (this.aborted) return;
    this.aborted = true;
    this.reason = reason ?? new DOMException('This operation was aborted', 'AbortError');
    for (const listener of this.#listeners) {
      // An earlier listener may have removed it.
      if (this.#listeners.includes(listener)) listener(new Event('abort'));
    }
    this.#listeners = NONE;
  }
}

/** For a signal with few listeners. It must be combined by `anySignal`. */
export class WaitController implements AbortController {
  readonly #signal = new LightSignal();

  get signal(): AbortSignal {
    return this.#signal as unknown as AbortSignal;
  }

  abort(reason?: unknown): void {
    this.#signal.abort(reason);
  }
}

const NATIVE = new WeakMap<AbortSignal, AbortSignal>();

/** Like Node's function for this, which follows only Node's own signals. */
export function anySignal(...signals: readonly AbortSignal[]): AbortSignal {
  return AbortSignal.any(signals.map(native));
}

function native(signal: AbortSignal): AbortSignal {
  const known = signal instanceof LightSignal ? NATIVE.get(signal) : signal;
  if (known !== undefined) return known;
  const twin = new AbortController();
  if (signal.aborted) twin.abort(signal.reason);
  signal.addEventListener('abort', () => twin.abort(signal.reason));
  NATIVE.set(signal, twin.signal);
  return twin.signal;
}
