import { onRetry } from '../../../machines/leader/retry.ts';

/** Each message that ends the pause after a failure. */
export const RETRY_EVENTS = Object.keys(onRetry(null)).map((type) => ({ type }));
