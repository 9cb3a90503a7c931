/**
 * The agent's own tokens: the default for requests without a token, and those for its own calls.
 */

import { timingSafeEqual } from 'node:crypto';
import { type Authorizer, type DefaultPolicy, PolicyAuthorizer } from './authorizer.ts';
import { NO_RULES } from './rules.ts';

export type AgentTokenName =
  'default' | 'agent' | 'recovery' | 'replication' | 'registration' | 'dns';

/** By all names that old and new versions of clients use. */
const NAMES: Readonly<Record<string, AgentTokenName>> = {
  default: 'default',
  acl_token: 'default',
  agent: 'agent',
  acl_agent_token: 'agent',
  agent_master: 'recovery',
  acl_agent_master_token: 'recovery',
  agent_recovery: 'recovery',
  replication: 'replication',
  acl_replication_token: 'replication',
  config_file_service_registration: 'registration',
  dns: 'dns',
};

/** `undefined` for a name that no version uses. */
export function agentTokenName(name: string): AgentTokenName | undefined {
  return Object.hasOwn(NAMES, name) ? NAMES[name] : undefined;
}

/** Saves the tokens that were set through the API, so that they survive a restart. */
export type KeepTokens = (tokens: ReadonlyMap<AgentTokenName, string>) => Promise<unknown>;

export class AgentTokens {
  readonly #secrets = new Map<AgentTokenName, string>();
  /** The tokens in the configuration when it was last read. */
  readonly #configured = new Map<AgentTokenName, string>();
  #kept: ReadonlyMap<AgentTokenName, string>;
  readonly #keep: KeepTokens | null;
  readonly #changed: () => void;
  readonly #recovery: Authorizer;

  /**
   * `kept`: tokens that were set through the API before the last restart. They take precedence over
   * configured ones. `changed` is called when a token has another secret.
   */
  constructor(
    node: string,
    defaultPolicy: DefaultPolicy,
    keep: KeepTokens | null = null,
    kept: ReadonlyMap<AgentTokenName, string> = new Map(),
    changed: () => void = () => {},
  ) {
    const own = { resource: 'agent', match: 'exact', name: node, level: 'write' } as const;
    const nodes = { resource: 'node', match: 'prefix', name: '', level: 'read' } as const;
    this.#recovery = new PolicyAuthorizer([{ ...NO_RULES, named: [own, nodes] }], defaultPolicy);
    this.#keep = keep;
    this.#changed = changed;
    this.#kept = new Map(kept);
    for (const [name, secret] of kept) this.#secrets.set(name, secret);
  }

  /** `''` if it is not set. */
  secret(name: AgentTokenName): string {
    return this.#secrets.get(name) ?? '';
  }

  /** The token for the agent's own calls. */
  own(): string {
    return this.secret('agent') || this.secret('default');
  }

  /** The token for queries of DNS clients. `fetched`: the one that the servers have made for this. */
  forDns(fetched = ''): string {
    return this.secret('dns') || fetched || this.secret('default');
  }

  /** The token for services and checks that were registered without one. */
  forDefinition(origin: 'client' | 'file'): string {
    return (origin === 'file' && this.secret('registration')) || this.secret('default');
  }

  /**
   * Applies the tokens that have changed in the configuration. All others keep the value that the
   * API has set.
   */
  configure(given: Readonly<Record<AgentTokenName, string>>): void {
    for (const [key, secret] of Object.entries(given)) {
      const name = key as AgentTokenName;
      if (this.#configured.get(name) === secret) continue;
      this.#configured.set(name, secret);
      if (!this.#kept.has(name)) this.#set(name, secret);
    }
  }

  /**
   * Sets a token through the API. It applies at once, so that an expired token can be replaced on a full
   * disk too. Rejects if it could not be saved yet.
   */
  async change(name: AgentTokenName, secret: string): Promise<void> {
    this.#set(name, secret);
    if (this.#keep !== null) await this.#save(name, secret);
  }

  /** Sets a token that the caller stores itself. One that was set through the API is forgotten. */
  async replace(name: AgentTokenName, secret: string): Promise<void> {
    this.#set(name, secret);
    if (this.#kept.has(name)) await this.#save(name, '');
  }

  /** Each write has all earlier changes, also those whose own write has not ended. */
  async #save(name: AgentTokenName, secret: string): Promise<void> {
    const kept = new Map(this.#kept).set(name, secret);
    if (secret === '') kept.delete(name);
    this.#kept = kept;
    await this.#keep?.(kept);
  }

  #set(name: AgentTokenName, secret: string): void {
    if (this.secret(name) === secret) return;
    this.#secrets.set(name, secret);
    this.#changed();
  }

  /**
   * The rights of the recovery token on this agent, which apply even if no server can be reached.
   */
  recovery(secret: string): Authorizer | undefined {
    const [given, own] = [secret, this.secret('recovery')].map((text) => Buffer.from(text));
    if (given === undefined || own === undefined || own.length === 0) return undefined;
    const isOwn = given.length === own.length && timingSafeEqual(given, own);
    return isOwn ? this.#recovery : undefined;
  }
}
