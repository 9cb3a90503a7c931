/** The token with which this server asks Vault: the configured one, or one from a login. */

import * as z from 'zod/mini';
import { textOf } from '../../../base/errors/text.ts';
import { checkedJson } from '../../../base/json/checked.ts';
import { type Warning, warning } from '../../../federation/status/warnings.ts';
import { isVault } from '../../../model/ca/provider-config.ts';
import type { TokenLease } from '../../../model/ca/vault-auth.ts';
import { readVaultConfig, type VaultAccess } from '../../../model/ca/vault-config.ts';
import { caConfiguration } from '../../../state/store/read/small-tables.ts';
import type { StoreSource } from '../../../state/store/store.ts';
import type { StoreReader } from '../../../state/store/view.ts';
import type { AuthorityDeps } from '../authority.ts';
import { credentialText } from './host.ts';
import { askVault, type VaultDeps, VaultRefusal, type VaultRequest } from './request.ts';

const FORBIDDEN = 403;
/** The lowest status of a Vault that is sealed, or of a proxy that does not reach it. */
const BAD_GATEWAY = 502;

const Granted = z.object({
  auth: z.object({ client_token: z.string(), lease_duration: z.number() }),
});
const LookedUp = z.object({
  data: z.object({ ttl: z.number(), creation_ttl: z.number(), renewable: z.optional(z.boolean()) }),
});

/** The answer in this shape. The error leaves the text out, which may contain a token. */
export function answerOf<Shape>(shape: z.ZodMiniType<Shape>, text: string): Shape {
  try {
    return checkedJson(shape, text, 'the answer');
  } catch {
    throw new Error("the answer is not one of Vault's API: check Address and the paths");
  }
}

export class VaultToken {
  readonly #deps: VaultDeps;
  readonly #access: VaultAccess;
  #secret: Promise<string> | null = null;
  #failure = '';
  #signingFailure = '';

  constructor(deps: VaultDeps, access: VaultAccess) {
    this.#deps = deps;
    this.#access = access;
  }

  /** Why Vault signs nothing, as far as the latest requests have shown; `''` if they have not. */
  get failure(): string {
    return this.#failure || this.#signingFailure;
  }

  /**
   * Asks for a leaf. A refusal counts as `failure` until the next leaf, since Vault may still answer
   * all other requests. It may be the fault of the caller's CSR, so a `flawless` request decides.
   */
  async sign(request: VaultRequest, flawless: () => VaultRequest): Promise<string> {
    try {
      const text = await this.ask(request);
      this.#signingFailure = '';
      return text;
    } catch (error) {
      if (isOfRequest(error)) {
        this.#signingFailure = await this.ask(flawless()).then(
          () => '',
          (again: unknown) => (isOfRequest(again) ? textOf(again) : ''),
        );
      }
      throw error;
    }
  }

  /** Resolves to the body of the answer. Logs in again if Vault no longer knows the token. */
  async ask(request: VaultRequest): Promise<string> {
    try {
      const text = await this.#askLoggedIn(request);
      this.#failure = '';
      return text;
    } catch (error) {
      this.#failure = isOfRequest(error) ? '' : textOf(error);
      throw error;
    }
  }

  async #askLoggedIn(request: VaultRequest): Promise<string> {
    const used = this.#current();
    const secret = await used;
    try {
      return await askVault(this.#deps, this.#access, secret, request);
    } catch (error) {
      if (!isForbidden(error)) throw error;
      if (await this.#isKnown(secret)) {
        const remedy = `The policy of the token must allow ${request.path}`;
        throw new VaultRefusal(FORBIDDEN, `${textOf(error)}. ${remedy}`);
      }
    }
    if (this.#access.authMethod === null) {
      throw new Error(
        `Vault at ${this.#access.address} does not accept the token, which may have expired. ` +
          'Set another one with "mobius connect ca set-config"',
      );
    }
    if (this.#secret === used) this.#secret = null;
    return askVault(this.#deps, this.#access, await this.#current(), request);
  }

  /** Extends the life of the token, or replaces it by a login when it is near its greatest age. */
  async renew(): Promise<TokenLease> {
    const { data } = answerOf(LookedUp, await this.ask(this.#about('GET', 'lookup-self')));
    if (data.creation_ttl === 0) return { leftMs: 0, isEnding: false };
    const renewal = data.renewable && (await this.ask(this.#about('POST', 'renew-self')));
    const seconds = renewal ? answerOf(Granted, renewal).auth.lease_duration : data.ttl;
    const isWhole = renewal && seconds >= data.creation_ttl;
    if (isWhole || this.#access.authMethod === null) {
      return { leftMs: Math.max(seconds, 1) * 1000, isEnding: !isWhole };
    }
    const { client_token, lease_duration } = await this.#logIn();
    this.#secret = Promise.resolve(client_token);
    return { leftMs: lease_duration * 1000, isEnding: false };
  }

  #about(method: 'GET' | 'POST', what: string): VaultRequest {
    return { method, path: `auth/token/${what}`, namespace: this.#access.namespace };
  }

  async #isKnown(secret: string): Promise<boolean> {
    try {
      await askVault(this.#deps, this.#access, secret, this.#about('GET', 'lookup-self'));
      return true;
    } catch (error) {
      if (isForbidden(error)) return false;
      throw error;
    }
  }

  /** Requests that arrive together share one login. */
  #current(): Promise<string> {
    if (this.#access.authMethod === null) return Promise.resolve(this.#access.token);
    this.#secret ??= this.#logIn().then(
      ({ client_token }) => client_token,
      (error: unknown) => {
        this.#secret = null;
        throw error;
      },
    );
    return this.#secret;
  }

  async #logIn(): Promise<z.infer<typeof Granted>['auth']> {
    const { authMethod, namespace } = this.#access;
    const { type = '', loginPath: path = '', fields = {}, files = {} } = authMethod ?? {};
    try {
      const body: Record<string, unknown> = { ...fields };
      for (const field of Object.keys(files)) {
        body[field] = (await credentialText(this.#deps.world, this.#access, { field })).trim();
      }
      const request = { method: 'POST', path, namespace, body } as const;
      return answerOf(Granted, await askVault(this.#deps, this.#access, '', request)).auth;
    } catch (cause) {
      throw new Error(`the login by "${type}" failed: ${textOf(cause)}`, { cause });
    }
  }
}

/** Whether Vault works, and has refused one request: a caller's CSR, or a look at what may not exist. */
function isOfRequest(error: unknown): boolean {
  return error instanceof VaultRefusal && error.status < BAD_GATEWAY;
}

function isForbidden(error: unknown): boolean {
  return error instanceof VaultRefusal && error.status === FORBIDDEN;
}

/** For each server: the token of the stored settings, and that of the last ones that were tried. */
const TOKENS = new WeakMap<StoreSource, ReadonlyMap<string, VaultToken>>();

export function tokenFor(deps: AuthorityDeps, access: VaultAccess): VaultToken {
  const key = JSON.stringify(access);
  const known = TOKENS.get(deps.store) ?? new Map<string, VaultToken>();
  const token = known.get(key) ?? new VaultToken(deps, access);
  if (known.has(key)) return token;
  const inUse = JSON.stringify(storedAccess(deps.store.view()));
  TOKENS.set(deps.store, new Map([...[...known].filter(([one]) => one === inUse), [key, token]]));
  return token;
}

/** Warns while Vault is away or sealed, refuses the token of the stored settings, or signs no leaf. */
export function vaultWarnings(store: StoreSource, datacenter: string): readonly Warning[] {
  const tokens = TOKENS.get(store);
  const error = tokens?.get(JSON.stringify(storedAccess(store.view())))?.failure;
  return error ? [warning('certificate.vault', { datacenter, error })] : [];
}

/** `null` unless Vault is the provider. */
export function storedAccess(reader: StoreReader): VaultAccess | null {
  const config = caConfiguration(reader).result;
  return config !== null && isVault(config) ? readVaultConfig(config.Config).access : null;
}
