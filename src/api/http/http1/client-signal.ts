/**
 * Signals to handlers that the client has disconnected. Creating an AbortController takes as long
 * as reading a request, so one controller serves many requests of a connection, one after the
 * other. Handlers that need no signal pass a function, which costs nearly nothing.
 */

import { getEventListeners } from 'node:events';

/** Requests per controller. Signals derived from a controller leave references in it. */
const REQUESTS_MAX = 1_000;

export class ClientSignal {
  #controller: AbortController | null = null;
  #requests = 0;
  /** Whether the current request has asked for the signal. */
  #isUsed = false;
  #reason: Error | null = null;
  /** Called at the disconnect. Nearly always none or one. */
  #listeners: readonly (() => void)[] = [];

  /** The signal for the current request. */
  get signal(): AbortSignal {
    this.#isUsed = true;
    if (this.#controller === null) {
      this.#controller = new AbortController();
      if (this.#reason !== null) this.#controller.abort(this.#reason);
    }
    return this.#controller.signal;
  }

  /** Calls `gone` at the disconnect. Returns a function that cancels this. */
  listen(gone: () => void): () => void {
    if (this.#reason !== null) gone();
    else this.#listeners = this.#listeners.length === 0 ? [gone] : [...this.#listeners, gone];
    return () => {
      this.#listeners = this.#listeners.filter((other) => other !== gone);
    };
  }

  abort(reason: Error): void {
    this.#reason = reason;
    this.#controller?.abort(reason);
    for (const gone of this.#listeners) gone();
  }

  /**
   * Called when the current request is answered. If listeners are left, the next request gets a new
   * controller, which does not call them.
   */
  answered(): void {
    if (this.#controller === null || !this.#isUsed) return;
    this.#isUsed = false;
    this.#requests += 1;
    const listeners = getEventListeners(this.#controller.signal, 'abort');
    if (listeners.length === 0 && this.#requests < REQUESTS_MAX) return;
    this.#controller = null;
    this.#requests = 0;
  }
}
