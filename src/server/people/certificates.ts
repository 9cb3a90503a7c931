/** Signs the certificates of people. Their holder is the session, so they are withdrawn when it ends. */

import { MINUTE_MS } from '../../base/time.ts';
import { identityUri } from '../../model/ca/identity.ts';
import { PERSON_SUBJECT } from '../../model/people/request.ts';
import type { PersonCertificate, PersonSignRequest } from '../../model/people/rpc.ts';
import { RpcError } from '../../rpc/method.ts';
import { encodeDer } from '../../wire/tls/pki/der.ts';
import { readRequest } from '../../wire/tls/pki/request.ts';
import { periodOf } from '../../wire/tls/pki/x509.ts';
import { type CaDeps, leafSigner, requireConnect } from '../endpoints/connect-ca.ts';
import { viewOfRights } from '../endpoints/rights-read.ts';
import { applicantOfSession, noteHolder } from '../withdrawals/holders.ts';
import { endOfSession, identityOfSession, requireSession } from './sessions.ts';

/** A certificate that is not renewed opens no call after this time. */
const CERTIFICATE_MS = 15 * MINUTE_MS;
/** The longest identity takes half of this. */
const REQUEST_LENGTH_MAX = 16_384;

export function personSigner(deps: CaDeps) {
  const sign = leafSigner(deps);
  return async ({ CSR, Token }: PersonSignRequest): Promise<PersonCertificate> => {
    requireConnect(deps);
    const view = viewOfRights(deps);
    const session = requireSession(deps, view, Token);
    const identity = identityOfSession(view, session);
    const URI = identityUri(identity);
    requireOnly(URI, CSR);
    const applicant = applicantOfSession(view, session.AccessorID, identity);
    const untilMs = Math.min(deps.clock.now() + CERTIFICATE_MS, endOfSession(session));
    const terms = { mark: applicant.mark, untilMs, personUri: URI };
    const issued = await sign(identity.name, CSR, terms);
    await noteHolder(deps, applicant, issued);
    const { CertPEM, SerialNumber } = issued;
    const LeftMs = Math.max(0, Math.floor(periodOf(CertPEM).untilMs - deps.clock.now()));
    return { CertPEM, SerialNumber, URI, LeftMs };
  };
}

/** Vault copies all names of a request, so it must have no others. */
function requireOnly(uri: string, requestPem: string): void {
  if (requestPem.length > REQUEST_LENGTH_MAX)
    throw new RpcError(`the request has more than ${REQUEST_LENGTH_MAX} characters`);
  const { uris, names, subject } = readRequest(requestPem);
  const isPlain = names.length === 1 && encodeDer(subject).equals(encodeDer(PERSON_SUBJECT));
  if (isPlain && uris[0] === uri) return;
  throw new RpcError(
    `the request must have the common name "person", and no other name but ${uri}`,
  );
}
