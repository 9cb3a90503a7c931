/** Rate limiting as pure functions: a token bucket that refills over time. */

export interface BucketRules {
  /** Tokens per second. */
  readonly rate: number;
  /** Maximum number of tokens. */
  readonly burst: number;
}

export interface Bucket {
  readonly tokens: number;
  readonly atMs: number;
}

export function fullBucket(rules: BucketRules): Bucket {
  return { tokens: rules.burst, atMs: 0 };
}

/** Takes one token at `nowMs`; the next one is available after `waitMs`. */
export function takeToken(
  bucket: Bucket,
  rules: BucketRules,
  nowMs: number,
): { readonly bucket: Bucket; readonly waitMs: number } {
  const filled = bucket.tokens + (Math.max(0, nowMs - bucket.atMs) / 1000) * rules.rate;
  const tokens = Math.min(rules.burst, filled) - 1;
  return {
    bucket: { tokens, atMs: nowMs },
    waitMs: tokens >= 1 ? 0 : ((1 - tokens) / rules.rate) * 1000,
  };
}
