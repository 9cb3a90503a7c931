/** Describes where and why a text is not JSON: `At 3:7: invalid character '}' …`. */

import { placeIn } from '../text/file.ts';
import { wholeJsonFault } from './parse.ts';

/** Call it with a text that `JSON.parse` rejects. */
export function jsonFault(text: string): string {
  const fault = wholeJsonFault(text);
  if (fault === undefined) return 'invalid JSON';
  const { line, column } = placeIn(text, fault.at ?? text.length);
  const reason = /EOF$/.test(fault.message) ? 'unexpected end of JSON input' : fault.message;
  return `At ${line}:${column}: ${reason}`;
}
