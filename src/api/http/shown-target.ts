/** The target of a request for logs, without tokens: some clients put theirs into it. */

/** Routes of Consul before 1.4 that end in the secret of a token. */
const NAMES_SECRET = /^(\/v1\/acl\/(?:update|destroy|info|clone)\/)[^?]+/;

export function shownTarget(target: string): string {
  return target.replace(NAMES_SECRET, '$1<hidden>').replace(/([?&]token=)[^&]*/g, '$1<hidden>');
}
