/** Tells the leader which ports of `reach` on this host do not listen, so that `mobius status` shows them. */

import { textOf } from '../../base/errors/text.ts';
import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import { type OwnSidecar, placeOf } from '../../model/catalog/own-sidecar.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { OPERATOR_CLOSED_PORTS } from '../../rpc/methods/overview.ts';
import type { Log } from '../../world/log/log.ts';
import { within } from '../../world/within.ts';
import type { Host } from './access.ts';

const ANSWER_MS = 10 * SECOND_MS;
/** A server of Consul or of an earlier release logs an error for each report. */
const EARLIER_MS = 10 * MINUTE_MS;

export class PortReporter {
  readonly #host: () => Host;
  readonly #token: () => string;
  readonly #log: Log;
  #hasReported = false;
  /** On the monotonic clock. */
  #quietUntilMs = Number.NEGATIVE_INFINITY;

  constructor(host: () => Host, token: () => string, log: Log) {
    this.#host = host;
    this.#token = token;
    this.#log = log;
  }

  /** Sends nothing while all ports listen. The leader forgets a report that is not repeated. */
  report(closed: readonly OwnSidecar[]): void {
    if (closed.length === 0 && !this.#hasReported) return;
    const { rpc, clock, agent } = this.#host();
    if (clock.monotonic() < this.#quietUntilMs) return;
    this.#hasReported = closed.length > 0;
    const Ports = closed.map((one) => ({
      ...{ Source: one.As, Service: one.Service, Place: one.Datacenter, Port: placeOf(one) },
      IsTaken: one.State === 'port in use',
    }));
    const { datacenter: Datacenter, node: Node } = agent.own;
    const request = { Datacenter, Node, Ports, Token: this.#token() };
    within(clock, ANSWER_MS, (signal) => rpc.call(OPERATOR_CLOSED_PORTS, request, signal)).catch(
      (error: unknown) => {
        if (isUnknownMethod(textOf(error))) this.#quietUntilMs = clock.monotonic() + EARLIER_MS;
        // The sidecar has logged why it does not listen, and the agent that it reaches no server.
        this.#log.debug('cannot report the ports that do not listen', { error });
      },
    );
  }
}
