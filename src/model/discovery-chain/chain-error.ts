/** The config entries do not form a valid chain. The message is Consul's. */
export class ChainError extends Error {
  override readonly name = 'ChainError';
}
