import { describe, expect, it } from 'vitest';
import { stackless } from '../../src/base/errors/stackless.ts';
import { ConsensusError } from '../../src/state/consensus.ts';

describe('an error that is an answer', () => {
  it('has its name and message, and no stack', () => {
    const error = stackless(() => new ConsensusError('not-leader'));
    expect(error).toMatchObject({ name: 'ConsensusError', kind: 'not-leader' });
    expect(error.stack).not.toMatch(/^ +at /m);
  });

  it('does not change other errors, also when it cannot be created', () => {
    const refuse = (): never => {
      throw new Error('no');
    };
    expect(() => stackless(refuse)).toThrow('no');
    stackless(() => new Error('an answer'));
    expect(new Error('a fault').stack).toContain('errors-without-stack.test.ts');
  });
});
