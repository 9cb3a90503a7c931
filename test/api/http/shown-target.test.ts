import { expect, it } from 'vitest';
import { shownTarget } from '../../../src/api/http/shown-target.ts';

it.each([
  ['/v1/kv/a?raw&token=5ec2e7&dc=x', '/v1/kv/a?raw&token=<hidden>&dc=x'],
  ['/v1/kv/token=a?recurse', '/v1/kv/token=a?recurse'],
  ['/v1/acl/info/5ec2e7?token=5ec2e7', '/v1/acl/info/<hidden>?token=<hidden>'],
  ['/v1/acl/token/self', '/v1/acl/token/self'],
])('%s is logged as %s', (target, shown) => {
  expect(shownTarget(target)).toBe(shown);
});
