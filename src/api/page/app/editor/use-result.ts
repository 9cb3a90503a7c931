import { useLayoutEffect, useState } from 'preact/hooks';
import { rightsVersion, token } from '../data/client.ts';

interface Result<Value> {
  readonly value?: Value;
  readonly error?: unknown;
}

/** Runs `read` again when an input, the token or its rights change. Until it ends, the last result stays. */
export function useResult<Value>(
  read: () => Promise<Value>,
  inputs: readonly unknown[],
): Result<Value> {
  const [result, setResult] = useState<Result<Value>>({});
  useLayoutEffect(() => {
    let isWanted = true;
    read().then(
      (value) => isWanted && setResult({ value }),
      (error: unknown) => isWanted && setResult({ error }),
    );
    return () => {
      isWanted = false;
    };
  }, [token.value, rightsVersion.value, ...inputs]);
  return result;
}
