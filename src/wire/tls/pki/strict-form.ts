/**
 * Checks that a certificate has the form of RFC 5280, 4.1, in DER. OpenSSL reads many others, which
 * BoringSSL does not. Envoy rejects a whole listener for one such root, and keeps the former listener with
 * its former intentions. This covers only what OpenSSL lets pass, so the caller must parse it there too.
 */

import { childrenOf, contentOf, type Der, decodeDer, millisecondsOf, time } from './der.ts';
import { PkiError } from './pki-error.ts';
import { certificateDer } from './x509.ts';

type Form = (value: Der) => boolean;

const isPrimitive =
  (tag: number, isValid: (content: Buffer) => boolean = () => true): Form =>
  (value) =>
    value.charCodeAt(0) === tag && isValid(contentOf(value));

const isOneOf =
  (...forms: readonly Form[]): Form =>
  (value) =>
    forms.some((form) => form(value));

const hasItems =
  (tag: number, areValid: (items: readonly Der[]) => boolean): Form =>
  (value) =>
    value.charCodeAt(0) === tag && areValid(childrenOf(value));

const isSequenceOf = (form: Form): Form => hasItems(0x30, (items) => items.every(form));

const hasFields = (tag: number, ...forms: readonly Form[]): Form =>
  hasItems(
    tag,
    (items) => items.length === forms.length && items.every((one, at) => forms[at]?.(one)),
  );

const isSequence = (...forms: readonly Form[]): Form => hasFields(0x30, ...forms);

const NO_CHARACTER = /[\p{Noncharacter_Code_Point}\p{Surrogate}\ufffd]/u;

const isOid = isPrimitive(0x06);
const isOctets = isPrimitive(0x04);
const isWholeBytes = isPrimitive(0x03, ([unusedBits]) => unusedBits === 0);
const isNull = isPrimitive(0x05, ({ length }) => length === 0);
const isBoolean = isPrimitive(0x01, ({ length }) => length === 1);

/** UTF8String and BMPString; then NumericString, PrintableString, TeletexString and IA5String. */
const isText = isOneOf(
  isPrimitive(0x0c, (bytes) => !NO_CHARACTER.test(bytes.toString())),
  isPrimitive(
    0x1e,
    (bytes) => bytes.length % 2 === 0 && !NO_CHARACTER.test(bytes.swap16().toString('utf16le')),
  ),
  ...[0x12, 0x13, 0x14, 0x16].map((tag) => isPrimitive(tag)),
);
const isAttribute = isSequence(isOid, isText);
const isName = isSequenceOf(
  hasItems(0x31, (items) => items.length > 0 && items.every(isAttribute)),
);

const isAlgorithm = isOneOf(
  isSequence(isOid),
  isSequence(
    isOid,
    isOneOf(
      isNull,
      isOid,
      isSequenceOf(() => true),
    ),
  ),
);

/** A day that no month has is written back as another. Some authorities write all years with four digits. */
const isTime = isOneOf(
  (value) => isPrimitive(0x17)(value) && time(millisecondsOf(value)) === value,
  (value) =>
    isPrimitive(0x18, ({ length }) => length === 15)(value) &&
    value.endsWith(time(millisecondsOf(value)).slice(2)),
);

const FIELDS_OF_VERSION_1 = [
  isPrimitive(0x02),
  isAlgorithm,
  isName,
  isSequence(isTime, isTime),
  isName,
  isSequence(isAlgorithm, isWholeBytes),
];
const isVersion3 = hasFields(0xa0, (value) => value === '\x02\x01\x02');
const areExtensions = hasFields(
  0xa3,
  isSequenceOf(isOneOf(isSequence(isOid, isOctets), isSequence(isOid, isBoolean, isOctets))),
);
const isCertificate = isSequence(
  isOneOf(
    isSequence(isVersion3, ...FIELDS_OF_VERSION_1, areExtensions),
    isSequence(isVersion3, ...FIELDS_OF_VERSION_1),
    isSequence(...FIELDS_OF_VERSION_1),
  ),
  isAlgorithm,
  isWholeBytes,
);

/** The subject of a certificate; `undefined` unless the certificate has the strict form. */
export function readStrictSubject(pem: string): Der | undefined {
  try {
    const certificate = decodeDer(certificateDer(pem));
    const [content] = isCertificate(certificate) ? childrenOf(certificate) : [];
    return content && childrenOf(content).filter((field) => !isVersion3(field))[4];
  } catch (error) {
    if (error instanceof PkiError) return undefined;
    throw error;
  }
}
