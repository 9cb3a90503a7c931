/** Valid names of ACL objects and identities. */

const POLICY_NAME_MAX = 128;
const ROLE_NAME_MAX = 256;
const IDENTITY_NAME_MAX = 256;
const AUTH_METHOD_NAME_MAX = 128;

const PLAIN = /^[\w-]+$/;

/** The name of a policy may contain one slash. */
export function isPolicyName(name: string): boolean {
  return name.length <= POLICY_NAME_MAX && /^[\w-]+(\/[\w-]*)?$/.test(name);
}

export function isRoleName(name: string): boolean {
  return name.length <= ROLE_NAME_MAX && PLAIN.test(name);
}

export function isAuthMethodName(name: string): boolean {
  return name.length <= AUTH_METHOD_NAME_MAX && PLAIN.test(name);
}

export function isIdentityName(name: string): boolean {
  return name.length <= IDENTITY_NAME_MAX && /^[a-z0-9]([a-z0-9_-]*[a-z0-9])?$/.test(name);
}
