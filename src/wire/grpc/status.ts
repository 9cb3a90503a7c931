/** gRPC status codes, and the headers that carry them. */

/** Names of the codes, by number, as Go writes them. */
export const GRPC_CODES = [
  'OK',
  'Canceled',
  'Unknown',
  'InvalidArgument',
  'DeadlineExceeded',
  'NotFound',
  'AlreadyExists',
  'PermissionDenied',
  'ResourceExhausted',
  'FailedPrecondition',
  'Aborted',
  'OutOfRange',
  'Unimplemented',
  'Internal',
  'Unavailable',
  'DataLoss',
  'Unauthenticated',
] as const;

export type GrpcCode = (typeof GRPC_CODES)[number];

/** Ends a call with this code and text. */
export class GrpcError extends Error {
  override readonly name = 'GrpcError';
  readonly code: GrpcCode;

  constructor(code: GrpcCode, text: string, options?: ErrorOptions) {
    super(text, options);
    this.code = code;
  }
}

/** Headers or trailers that report the status of a call. */
export function statusHeaders(code: GrpcCode, text = ''): Readonly<Record<string, string>> {
  return {
    'grpc-status': String(GRPC_CODES.indexOf(code)),
    ...(text !== '' && { 'grpc-message': escaped(text) }),
  };
}

/** Reads the status of a call from its headers or trailers; `null` if they do not contain one. */
export function statusOf(
  headers: Readonly<Record<string, string>>,
): { readonly code: GrpcCode; readonly text: string } | null {
  const status = headers['grpc-status'];
  if (status === undefined) return null;
  const code = GRPC_CODES[Number(status)] ?? 'Unknown';
  return { code, text: unescaped(headers['grpc-message'] ?? '') };
}

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Writes `%` and all bytes that are not printable ASCII as `%` and two hexadecimal digits. */
function escaped(text: string): string {
  return text.replace(/[^ -$&-~]+/g, (part) =>
    [...Buffer.from(part)]
      .map((byte) => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`)
      .join(''),
  );
}
