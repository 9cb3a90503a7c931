/**
 * Auth methods of type `oidc`: a person logs in at a provider, and the servers, as its client, fetch
 * the tokens. Neither the client secret nor a token of the provider ever reaches the person's machine.
 *
 *     in a browser                                  on a device
 *     authUrl       -> address with the state       beginDevice  -> code for the person, and the state
 *     the person logs in, and comes back with a code     the person enters the code on another machine
 *     redeemCode    -> identity, refresh token      pollDevice   -> pending, or the same
 *
 * Later, `refresh` asks whether the provider still vouches for the person.
 */

import { createHash } from 'node:crypto';
import type { ServerMetadata } from 'openid-client';
import type { ACLAuthMethod } from '../../../model/acl/acl.ts';
import type { Random } from '../../../world/world.ts';
import { type AuthMethod, LoginDenied, type LoginDeps, LoginError } from '../auth-method.ts';
import { JWT_SELECTABLE, variablesOf } from '../jwt.ts';
import { editableVariables } from '../person.ts';
import { type Issued, identifyPerson, type Vouched } from './identity.ts';
import { openidClient } from './library.lazy.ts';
import { isEntraId, type Provider, ProviderRefusal, providerOf } from './provider.ts';
import {
  type Flow,
  type OidcSettings,
  readOidcSettings,
  requireAllowedRedirect,
} from './settings.ts';
import { type Begun, openState, type StateSecrets, sealState } from './state.ts';

/** The time for a login in a browser, as in Consul. */
const BROWSER_MS_MAX = 10 * 60_000;
const DEVICE_S_MAX = 30 * 60;
/** The pause between two polls if the provider names none (RFC 8628, 3.2). */
const POLL_S = 5;
const DEVICE_GRANT = 'urn:ietf:params:oauth:grant-type:device_code';
/** The metadata travels in the state, and so in an address. */
const META_BYTES_MAX = 1_024;

/** What a client says when it begins a login. */
export interface Beginning {
  readonly clientNonce: string;
  readonly meta: Readonly<Record<string, string>>;
  readonly random: Random;
}

/** What a client says when it comes back. */
interface Return {
  readonly clientNonce: string;
  readonly state: string;
}

export interface Admitted extends Vouched {
  readonly flow: Flow;
  readonly meta: Begun['meta'];
  readonly refreshToken: string | undefined;
}

/** All functions that ask the provider reject with a `LoginError`. */
export class OidcMethod implements AuthMethod {
  readonly selectable = JWT_SELECTABLE;
  readonly editableOfPeople: readonly string[];
  readonly variables: readonly string[];
  readonly editable: readonly string[];
  readonly settings: OidcSettings;
  readonly #deps: LoginDeps;
  readonly #provider: Provider;

  /** Asks nothing of the provider. Throws a `LoginError` for invalid settings. */
  constructor(config: ACLAuthMethod['Config'], deps: LoginDeps) {
    this.settings = readOidcSettings(config);
    this.variables = variablesOf(this.settings);
    this.editable = editableVariables(this.settings);
    this.editableOfPeople = this.editable;
    this.#deps = deps;
    this.#provider = providerOf(this.settings, deps);
  }

  async verify(): Promise<never> {
    throw new LoginError(
      'an auth method of type oidc takes no bearer token: log in without -bearer-token-file',
    );
  }

  async probe(): Promise<void> {
    await this.#provider.discovered();
  }

  async authUrl(redirect: string, beginning: Beginning): Promise<string> {
    const { settings } = this;
    requireAllowedRedirect(settings, redirect);
    const { metadata } = await this.#provider.discovered();
    const nonce = secretOf(beginning.random);
    const verifier = settings.OIDCClientUsePKCE ? secretOf(beginning.random) : '';
    const begun = { flow: 'browser', verifier, code: nonce, redirect } as const;
    const parameters = {
      redirect_uri: redirect,
      state: this.#seal(begun, BROWSER_MS_MAX, beginning),
      nonce,
      ...askedOf(metadata, settings),
      ...offlineAccessOf(metadata),
      ...challengeOf(verifier),
    };
    return this.#provider.call(
      'browser',
      async (client) => openidClient().buildAuthorizationUrl(client, parameters).href,
    );
  }

  /** `issuer` is the parameter `iss` of the redirect (RFC 9207). Consul's clients do not pass it on. */
  async redeemCode(code: string, issuer: string, back: Return): Promise<Admitted> {
    const begun = this.#open('browser', back);
    requireAllowedRedirect(this.settings, begun.redirect);
    const url = new URL(begun.redirect);
    url.search = String(
      new URLSearchParams({ code, iss: issuer || this.settings.OIDCDiscoveryURL }),
    );
    const checks = {
      expectedNonce: begun.code,
      ...(begun.verifier !== '' && { pkceCodeVerifier: begun.verifier }),
    };
    const tokens = await this.#provider.call('browser', (client) =>
      openidClient().authorizationCodeGrant(client, url, checks),
    );
    return this.#admit(begun, tokens);
  }

  async beginDevice(beginning: Beginning) {
    const { metadata } = await this.#provider.discovered();
    if (metadata.device_authorization_endpoint === undefined) {
      throw new LoginDenied('the provider has no login by a code: log in on a host with a browser');
    }
    requireSmall(beginning.meta);
    const begin = async (verifier: string) => {
      const parameters = { ...askedOf(metadata, this.settings), ...challengeOf(verifier) };
      const answer = await this.#provider.call('device', (client) =>
        openidClient().initiateDeviceAuthorization(client, parameters),
      );
      return { verifier, answer };
    };
    const { verifier, answer } = await begin('').catch((error: unknown) => {
      // The standard has no PKCE here, but a client of Keycloak that must use it must do so everywhere.
      if (!(error instanceof ProviderRefusal && /code_challenge/.test(error.message))) throw error;
      return begin(secretOf(beginning.random));
    });
    const expiresIn = Math.min(Math.floor(answer.expires_in), DEVICE_S_MAX);
    const begun = { flow: 'device', verifier, code: answer.device_code, redirect: '' } as const;
    return {
      State: this.#seal(begun, expiresIn * 1000, beginning),
      UserCode: answer.user_code,
      VerificationURI: answer.verification_uri,
      VerificationURIComplete: answer.verification_uri_complete ?? '',
      ExpiresIn: expiresIn,
      Interval: Math.min(Math.ceil(answer.interval ?? POLL_S), expiresIn),
    };
  }

  async pollDevice(back: Return): Promise<Admitted | 'authorization_pending' | 'slow_down'> {
    const begun = this.#open('device', back);
    const parameters = {
      device_code: begun.code,
      ...(begun.verifier !== '' && { code_verifier: begun.verifier }),
    };
    try {
      const tokens = await this.#provider.call('device', (client) =>
        openidClient().genericGrantRequest(client, DEVICE_GRANT, parameters),
      );
      return await this.#admit(begun, tokens);
    } catch (error) {
      const code = error instanceof ProviderRefusal ? error.code : '';
      if (code === 'authorization_pending' || code === 'slow_down') return code;
      throw error;
    }
  }

  /** In two steps, because the next refresh token must be kept even if the second one fails. */
  async refresh(flow: Flow, subject: string, refreshToken: string) {
    const tokens = await this.#provider.call(flow, (client) =>
      openidClient().refreshTokenGrant(client, refreshToken),
    );
    return {
      refreshToken: tokens.refresh_token ?? refreshToken,
      identify: (emptyBefore: readonly string[]) =>
        this.#identify({ flow, tokens, subject, emptyBefore }),
    };
  }

  #identify(issued: Issued): Promise<Vouched> {
    const { world, clock } = this.#deps;
    const deps = { world, clock, settings: this.settings, provider: this.#provider };
    return identifyPerson(deps, issued);
  }

  async #admit({ flow, meta }: Begun, tokens: Issued['tokens']): Promise<Admitted> {
    const vouched = await this.#identify({ flow, tokens });
    return { flow, meta, refreshToken: tokens.refresh_token, ...vouched };
  }

  #secrets(flow: Flow, clientNonce: string): StateSecrets {
    const { OIDCDiscoveryURL, OIDCClientID, OIDCClientSecret, OIDCDeviceClientSecret } =
      this.settings;
    const own = [OIDCDiscoveryURL, OIDCClientID, OIDCClientSecret, OIDCDeviceClientSecret];
    return [flow, clientNonce, ...own];
  }

  #seal(begun: Omit<Begun, 'untilMs' | 'meta'>, lastsMs: number, beginning: Beginning): string {
    const { meta, clientNonce, random } = beginning;
    requireSmall(meta);
    const whole = { untilMs: this.#deps.clock.now() + lastsMs, meta, ...begun };
    return sealState(whole, this.#secrets(begun.flow, clientNonce), random);
  }

  #open(flow: Flow, { state, clientNonce }: Return): Begun {
    const begun = openState(state, this.#secrets(flow, clientNonce), this.#deps.clock.now());
    requireSmall(begun.meta);
    return { ...begun, flow };
  }
}

function requireSmall(meta: Begun['meta']): void {
  if (Buffer.byteLength(JSON.stringify(meta)) <= META_BYTES_MAX) return;
  throw new LoginDenied(`the metadata of a login by OIDC has more than ${META_BYTES_MAX} bytes`);
}

function secretOf(random: Random): string {
  return Buffer.from(random.bytes(32)).toString('base64url');
}

function challengeOf(verifier: string): Readonly<Record<string, string>> {
  if (verifier === '') return {};
  const code_challenge = createHash('sha256').update(verifier).digest('base64url');
  return { code_challenge, code_challenge_method: 'S256' };
}

function hasScope({ scopes_supported }: ServerMetadata, scope: string): boolean {
  return Array.isArray(scopes_supported) && scopes_supported.includes(scope);
}

/** The address names the person, and offline access gives the refresh token. */
function askedOf(metadata: ServerMetadata, { OIDCScopes, OIDCACRValues }: OidcSettings) {
  const own = ['email', 'offline_access'].filter((scope) => hasScope(metadata, scope));
  return {
    scope: [...new Set(['openid', ...own, ...OIDCScopes])].join(' '),
    ...(OIDCACRValues.length > 0 && { acr_values: OIDCACRValues.join(' ') }),
  };
}

/**
 * The standard gives offline access only with `prompt=consent` (Core 1.0, 11). Google needs that too, and
 * has a parameter in place of the scope. Entra ID needs neither, and would refuse all users who may not
 * consent for themselves.
 */
function offlineAccessOf(metadata: ServerMetadata): Readonly<Record<string, string>> {
  if (isEntraId(metadata)) return {};
  const prompt = 'consent';
  return hasScope(metadata, 'offline_access') ? { prompt } : { prompt, access_type: 'offline' };
}
