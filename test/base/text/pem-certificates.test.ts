import { expect, it } from 'vitest';
import { replaceCertificates, splitCertificates } from '../../../src/base/text/pem-certificates.ts';

const makeBlock = (body: string, lineEnd = '\n', label = 'CERTIFICATE') =>
  [`-----BEGIN ${label}-----`, body, `-----END ${label}-----`, ''].join(lineEnd);

it.each(['\n', '\r\n'])('finds certificates among keys and comments, in lines ending %j', (end) => {
  const first = makeBlock('AAAA', end);
  const last = makeBlock('BBBB', end).trimEnd();
  const between = `# the old root${end}${makeBlock('CCCC', end, 'PRIVATE KEY')}`;
  expect(splitCertificates(first + between + last)).toEqual([first, last]);
  expect(replaceCertificates(first + between + last, () => '$&')).toBe(`$&${between}$&`);
});

it('finds a damaged certificate, and one that follows an unfinished block', () => {
  const damaged = makeBlock('AA-A');
  expect(splitCertificates(`-----BEGIN CERTIFICATE-----\nAA\n${damaged}`)).toEqual([damaged]);
});
