/**
 * The connection to an OpenID Connect provider: what it publishes about itself, and calls of the library
 * `openid-client`, whose requests go through `World`.
 */

import type { Configuration, CustomFetch, ServerMetadata } from 'openid-client';
import { textOf } from '../../../base/errors/text.ts';
import { LoginDenied, type LoginDeps, LoginError } from '../auth-method.ts';
import { askProvider } from '../fetch.ts';
import { discoverProvider, parsedObject } from '../jwt.ts';
import { type KeySource, publishedKeys } from '../keys.ts';
import { openidClient } from './library.lazy.ts';
import { clientFor, type Flow, type OidcSettings, requireProtected } from './settings.ts';

const DISCOVERY_MS_MAX = 3_600_000;
/** After a failure, logins get the last document or the same error for so long, without a new request. */
const FAILURE_MS_MAX = 5_000;
/** A code works once, so a person must begin again if any request of the login fails. */
const RETRIES_MAX = 2;
/** Of the provider's own explanation, which becomes part of errors and of the log. */
const EXPLANATION_LENGTH_MAX = 300;

/** The statuses of the errors of OAuth. Google has 403 and 428 for a device that must wait. */
const REFUSING = [400, 401, 403, 428];

/** The errors of OAuth with which a provider says that it has failed, and not that it refuses. */
const FAILURES = [
  'server_error',
  'temporarily_unavailable',
  'internal_failure',
  'unknown_error',
  'rate_limit_exceeded',
];

const ENDPOINTS = ['authorization_endpoint', 'token_endpoint', 'jwks_uri'] as const;
const OPTIONAL_ENDPOINTS = ['userinfo_endpoint', 'device_authorization_endpoint'] as const;

/** The provider has answered with an error of OAuth. */
export class ProviderRefusal extends LoginDenied {
  /** Such as `invalid_grant`. */
  readonly code: string;

  constructor(code: string, explanation: string, cause: unknown) {
    const said = [code, explanation].filter(Boolean).join(': ').replace(/\s+/g, ' ');
    super(`the provider refuses: ${said.slice(0, EXPLANATION_LENGTH_MAX)}`, { cause });
    this.code = code;
  }
}

export interface Discovered {
  readonly metadata: ServerMetadata;
  readonly keys: KeySource;
}

export interface Provider {
  /** Rejects with a `LoginError`. */
  discovered(): Promise<Discovered>;
  /** Runs a function of the library. Rejects with a `LoginError`, which may be a `ProviderRefusal`. */
  call<T>(flow: Flow, work: (client: Configuration) => Promise<T>): Promise<T>;
}

/** No other provider publishes this field. */
export function isEntraId(metadata: ServerMetadata): boolean {
  return 'cloud_instance_name' in metadata;
}

type SecretPlace = 'body' | 'header';

/** Makes no request until it is used. */
export function providerOf(settings: OidcSettings, { world, clock }: LoginDeps): Provider {
  const deps = { world, clock, retriesMax: RETRIES_MAX };
  const discovered = keptDiscovery(settings, deps);
  // A client is registered for one of the two, and discovery says only what the provider has at all.
  const places: Record<Flow, SecretPlace> = { browser: 'body', device: 'body' };
  return {
    discovered,
    async call(flow, work) {
      const { metadata } = await discovered();
      const client = clientFor(settings, flow);
      const attempt = async (place: SecretPlace) => {
        const result = await translated(() =>
          work(configurationOf(metadata, { place, ...client }, fetchBy(deps, settings))),
        );
        places[flow] = place;
        return result;
      };
      const usual = places[flow];
      return attempt(usual).catch((error: unknown) => {
        const isUnknown = error instanceof ProviderRefusal && error.code === 'invalid_client';
        if (!isUnknown || client.secret === '') throw error;
        return attempt(usual === 'body' ? 'header' : 'body');
      });
    },
  };
}

function keptDiscovery(settings: OidcSettings, deps: LoginDeps): () => Promise<Discovered> {
  let last: Discovered | undefined;
  let asked: { readonly answer: Promise<Discovered>; untilMs: number } | undefined;
  const ask = async (): Promise<Discovered> => {
    let keptMs = DISCOVERY_MS_MAX;
    try {
      last = await discover(settings, deps, last);
      return last;
    } catch (error) {
      keptMs = FAILURE_MS_MAX;
      // The next request goes to the same provider, and reports that it is down.
      if (last === undefined) throw error;
      return last;
    } finally {
      if (asked !== undefined) asked.untilMs = deps.clock.monotonic() + keptMs;
    }
  };
  return () => {
    if (asked === undefined || asked.untilMs < deps.clock.monotonic()) {
      asked = { answer: ask(), untilMs: Number.POSITIVE_INFINITY };
    }
    return asked.answer;
  };
}

async function discover(
  { OIDCDiscoveryURL: issuer, OIDCDiscoveryCACert: caPem }: OidcSettings,
  deps: LoginDeps,
  last: Discovered | undefined,
): Promise<Discovered> {
  const found = await discoverProvider(deps, issuer, caPem);
  for (const name of [...ENDPOINTS, ...OPTIONAL_ENDPOINTS.filter((one) => one in found)]) {
    requireProtected(`the provider's ${name}`, String(found[name] ?? ''));
  }
  const metadata = found as ServerMetadata;
  const isSame = last !== undefined && last.metadata.jwks_uri === metadata.jwks_uri;
  return {
    metadata,
    keys: isSame ? last.keys : publishedKeys(deps, String(metadata.jwks_uri), caPem),
  };
}

function configurationOf(
  metadata: ServerMetadata,
  client: { readonly id: string; readonly secret: string; readonly place: SecretPlace },
  fetch: CustomFetch,
): Configuration {
  const library = openidClient();
  const withSecret = client.place === 'body' ? library.ClientSecretPost : library.ClientSecretBasic;
  const configuration = new library.Configuration(
    metadata,
    client.id,
    // The library reads the system's clock. `identity.ts` checks the times by that of the world.
    { [library.clockTolerance]: Number.MAX_SAFE_INTEGER },
    client.secret === '' ? library.None() : withSecret(client.secret),
  );
  configuration[library.customFetch] = fetch;
  // `askProvider` has the time limit, and `discover` has checked the addresses.
  configuration.timeout = 0;
  library.allowInsecureRequests(configuration);
  return configuration;
}

function fetchBy(deps: LoginDeps, { OIDCDiscoveryCACert: caPem }: OidcSettings): CustomFetch {
  return async (url, { headers, body }) => {
    const { accept: _, 'user-agent': __, 'content-type': ___, ...header } = headers;
    const form = body instanceof URLSearchParams && { body };
    const { status, statusText, text } = await askProvider(deps, { url, caPem, header, ...form });
    const json = parsedObject(text);
    if (json === null) throw new LoginError(`${url} answers with ${statusText}, and without JSON`);
    const code = String(json['error']);
    if (FAILURES.includes(code)) throw new LoginError(`${url} answers with ${statusText}: ${code}`);
    // Some providers send `slow_down` with status 429.
    if (!(status === 200 || REFUSING.includes(status) || code === 'slow_down')) {
      throw new LoginError(`${url} answers with ${statusText}`);
    }
    // Google's name for it is from a draft of RFC 8628.
    const usual = { verification_uri: json['verification_url'], ...json };
    return Response.json(usual, { status });
  };
}

async function translated<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    if (cause instanceof openidClient().ResponseBodyError) {
      throw new ProviderRefusal(cause.error, String(cause.error_description ?? ''), cause);
    }
    // The library wraps the errors of our requests, and of its own checks.
    const inner = cause instanceof Error && cause.cause instanceof Error ? cause.cause : cause;
    if (inner instanceof LoginError) throw inner;
    throw new LoginError(`the provider's answer is invalid: ${textOf(inner)}`, { cause });
  }
}
