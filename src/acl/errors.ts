/** Error texts of refusals. They are Consul's, because clients and other servers compare them. */

/** The token is known but does not grant the right. The response has status 403. */
export const PERMISSION_DENIED = 'Permission denied';
/** The token is unknown, expired or deleted. The response has status 403. */
export const ACL_NOT_FOUND = 'ACL not found';
/** The secret is one of the names that stood for fixed rights in old versions. */
export const ROOT_ACL = 'Cannot resolve root ACL';
export const ACL_DISABLED = 'ACL support disabled';

/** Whether an error says that the token is unknown. Consul's RPC has only this text for that. */
export function namesUnknownToken(text: string): boolean {
  return text.includes(ACL_NOT_FOUND);
}

/** Whether an error says that a server has refused the token. Each RPC hop may have added a prefix. */
export function isRefusal(text: string): boolean {
  return /Permission denied|ACL not found|keyring denied (by|due to) ACLs/.test(text);
}
