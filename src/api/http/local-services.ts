/** What the HTTP API needs from the agent's own services and checks. */

import type { CheckDefinition, LocalView, Registration } from '../../agent/local/definitions.ts';

export interface LocalServices {
  /** The latest view. */
  view(): LocalView;
  /** Calls `changed` once, at the next change of the view. Returns a function that cancels this. */
  onChange(changed: () => void): () => void;
  /**
   * Adds or replaces a service with its checks and its sidecar. `replace` also removes all other
   * checks of the service. Rejects with a SidecarPortError when the sidecar cannot get a port.
   * Also rejects, with nothing changed, when the catalog refuses it or the agent has no room for it.
   */
  registerService(registration: Registration, others: 'keep' | 'replace'): Promise<void>;
  /** Removes a service with its checks and its sidecar, if it exists. */
  deregisterService(id: string): Promise<void>;
  /** Rejects when the check's service does not exist, and as `registerService` does. */
  registerCheck(definition: CheckDefinition): Promise<void>;
  deregisterCheck(id: string): Promise<void>;
  /** Called when a proxy has opened its listeners: its checks run at once. */
  proxyListens(id: string): void;
  /** Called when a proxy cannot get its current configuration, and with '' when that ends. */
  proxyJudged(id: string, problem: string): void;
  /** Updates a TTL check. Rejects when there is none with this ID. */
  updateTtl(id: string, status: string, output: string): Promise<void>;
}
