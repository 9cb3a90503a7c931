/**
 * `ACL.OIDC…` on a server. Anybody may call these, so nothing is stored or written to Raft until the
 * provider has vouched for a person, and the requests to the provider are limited.
 */

import { PERMISSION_DENIED } from '../../../acl/errors.ts';
import { LoginDenied, LoginError } from '../../../acl/login/auth-method.ts';
import { type Admitted, OidcMethod } from '../../../acl/login/oidc/method.ts';
import { clientFor } from '../../../acl/login/oidc/settings.ts';
import { textOf } from '../../../base/errors/text.ts';
import { shortName } from '../../../base/text/short-name.ts';
import { NS_PER_MS } from '../../../base/time.ts';
import type { ACLAuthMethod, ACLToken } from '../../../model/acl/acl.ts';
import { addressesOf } from '../../../rpc/caller-path.ts';
import { RpcError, type RpcOrigin, type ServedMethod, serve } from '../../../rpc/method.ts';
import * as method from '../../../rpc/methods/oidc.ts';
import { writeRecord } from '../../../state/fsm/write-row.ts';
import { ROWS } from '../../../state/rows/table.ts';
import { authMethodByName, authMethods } from '../../../state/store/index.ts';
import { serveWrite } from '../../history/authors.ts';
import { LoginLimit } from '../../logins/limit.ts';
import { heldBy, UNCONFIRMED_MS_MAX } from '../../logins/recheck.ts';
import type { Needs } from '../deps.ts';
import { answerRead } from '../read.ts';
import type { OpenMethods } from './auth-methods.ts';
import { type LoginEndpointDeps, requireLoginPossible, tokenOfLogin } from './login.ts';

/** The length of a session if the method has no `MaxTokenTTL`: a working day. */
const SESSION_MS = 12 * 3_600_000;
/** Of a code or a nonce. Entra ID's codes, the longest, have about 2,000 characters. */
const TEXT_LENGTH_MAX = 8_192;
/** Entra ID's refresh tokens have up to a few thousand. */
const REFRESH_LENGTH_MAX = 16_384;

type OidcDeps = LoginEndpointDeps & Needs<'log'>;

interface Step {
  readonly AuthMethod: string;
  readonly ClientNonce: string;
  readonly Code?: string;
  readonly Iss?: string;
  readonly RedirectURI?: string;
}

interface Opened {
  readonly row: ACLAuthMethod;
  readonly oidc: OidcMethod;
}

export function oidcEndpoints(deps: OidcDeps, open: OpenMethods): readonly ServedMethod[] {
  const { random } = deps;
  const limit = new LoginLimit(deps.clock);
  const step = async <T>(auth: Step, work: (opened: Opened) => Promise<T>): Promise<T> => {
    try {
      return await work(await openNamed(deps, open, auth));
    } catch (cause) {
      if (!(cause instanceof LoginError)) throw cause;
      const prefix = cause instanceof LoginDenied ? `${PERMISSION_DENIED}: ` : '';
      throw new RpcError(prefix + cause.message, { cause });
    }
  };
  const limited = <T>({ row }: Opened, origin: RpcOrigin, ask: () => Promise<T>): Promise<T> =>
    limit.run(row, addressesOf(origin).From, ask);

  return [
    serve(method.OIDC_METHOD_LIST, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = authMethods(reader);
        const offered = [...result].filter(({ Type }) => Type === 'oidc');
        const AuthMethods = offered.map(({ Name, DisplayName }) => ({ Name, DisplayName }));
        return { index, result: { AuthMethods } };
      }),
    ),

    serve(method.OIDC_AUTH_URL, ({ Auth }) =>
      step(Auth, async ({ oidc }) => {
        const beginning = { clientNonce: Auth.ClientNonce, meta: Auth.Meta ?? {}, random };
        return { AuthURL: await oidc.authUrl(Auth.RedirectURI, beginning) };
      }),
    ),

    serveWrite(deps, method.OIDC_CALLBACK, (deps, { Auth }, origin) =>
      step(Auth, async (opened) => {
        const back = { clientNonce: Auth.ClientNonce, state: Auth.State };
        const redeem = () => opened.oidc.redeemCode(Auth.Code, Auth.Iss, back);
        return beginSession(deps, opened, await limited(opened, origin, redeem));
      }),
    ),

    serve(method.OIDC_DEVICE, ({ Auth }, origin) =>
      step(Auth, (opened) => {
        const beginning = { clientNonce: Auth.ClientNonce, meta: Auth.Meta ?? {}, random };
        return limited(opened, origin, () => opened.oidc.beginDevice(beginning));
      }),
    ),

    serveWrite(deps, method.OIDC_DEVICE_TOKEN, (deps, { Auth }, origin) =>
      step(Auth, async (opened) => {
        const back = { clientNonce: Auth.ClientNonce, state: Auth.State };
        const answer = await limited(opened, origin, () => opened.oidc.pollDevice(back));
        if (typeof answer === 'string') return { Pending: answer, Token: null };
        return { Pending: '', Token: await beginSession(deps, opened, answer) };
      }),
    ),
  ];
}

async function openNamed(deps: OidcDeps, open: OpenMethods, auth: Step): Promise<Opened> {
  for (const name of ['ClientNonce', 'Code', 'Iss', 'RedirectURI'] as const) {
    if ((auth[name] ?? '').length <= TEXT_LENGTH_MAX) continue;
    throw new LoginDenied(`${name} has more than ${TEXT_LENGTH_MAX} characters`);
  }
  const row = authMethodByName(deps.store.view(), auth.AuthMethod).result;
  const oidc = row?.Type === 'oidc' ? await open(row) : undefined;
  if (row === null || !(oidc instanceof OidcMethod)) {
    const name = JSON.stringify(shortName(auth.AuthMethod));
    throw new LoginDenied(`there is no auth method ${name} of type oidc`);
  }
  requireLoginPossible(deps, row);
  return { row, oidc };
}

/** Writes the token, and then what the leader needs to ask the provider again. */
async function beginSession(
  deps: OidcDeps,
  { row, oidc }: Opened,
  { identity, subject, claims, empty, flow, meta, refreshToken = '' }: Admitted,
): Promise<ACLToken> {
  if (oidc.settings.VerboseOIDCLogging) {
    deps.log.debug('OIDC provider response', { method: row.Name, claims: JSON.stringify(claims) });
  }
  const canAskAgain = refreshToken !== '' && refreshToken.length <= REFRESH_LENGTH_MAX;
  const wantedNs = row.MaxTokenTTL || SESSION_MS * NS_PER_MS;
  const MaxTokenTTL = canAskAgain ? wantedNs : Math.min(wantedNs, UNCONFIRMED_MS_MAX * NS_PER_MS);
  const Held = heldBy(deps.store.view(), row, oidc, identity);
  const token = await tokenOfLogin(deps, { ...row, MaxTokenTTL }, oidc, identity, meta).catch(
    (cause: unknown) => {
      if (textOf(cause) !== PERMISSION_DENIED) throw cause;
      const who = `the provider knows ${shortName(identity.person)}`;
      const why = `no binding rule of the auth method ${row.Name} gives them a right or a group`;
      throw new LoginDenied(`${who}, but ${why}`, { cause });
    },
  );
  if (!canAskAgain) {
    deps.log.warn(
      'the provider has given no refresh token, so this login lasts at most 15 minutes; allow the client offline access there',
      { method: row.Name },
    );
    return token;
  }
  await writeRecord(deps.raftApply, ROWS.grants.at(token.AccessorID), {
    AccessorID: token.AccessorID,
    Issuer: oidc.settings.OIDCDiscoveryURL,
    ClientID: clientFor(oidc.settings, flow).id,
    Flow: flow,
    Subject: subject,
    RefreshToken: refreshToken,
    Held,
    Empty: empty,
    ConfirmedAtMs: deps.clock.now(),
  });
  return token;
}
