/** What the routes of all ACL objects have in common. */

import { ACL_DISABLED } from '../../../acl/errors.ts';
import type { JsonInput } from '../../../model/json/input.ts';
import type { HttpContext } from '../context.ts';
import { HttpError, type HttpRequest, prefixedBadRequest } from '../message.ts';
import { decodedBody } from './body.ts';

export const ACL_READ = { failedMeta: 'sent' } as const;

export function requireAcls(_http: HttpRequest, { acls }: HttpContext): void {
  if (acls === undefined) throw new HttpError(401, ACL_DISABLED);
}

/** How the refusal of a body begins. */
export function undecodable(what: string): string {
  return `Bad request: ${what} decoding failed`;
}

export function decoded<T>(http: HttpRequest, input: JsonInput<T>, what: string): Promise<T> {
  return decodedBody(http, input, undecodable(what));
}

/** The ID of the written object, as given in the path; `''` for a new one. */
export function idOf(inPath: string, inBody: string, kind: string): string {
  if (inBody === '' || inBody === inPath) return inPath;
  if (inPath === '' && kind === 'Policy') {
    throw prefixedBadRequest('Cannot specify the ID when creating a new policy');
  }
  throw prefixedBadRequest(`${kind} ID in URL and payload do not match`);
}
