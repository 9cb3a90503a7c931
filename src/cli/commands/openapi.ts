/** `openapi`: prints the description of the HTTP API. It needs no agent. */

import { openApiDocument } from '../../api/http/openapi/document.ts';
import { API_ROUTES } from '../../api/http/routes.ts';
import { type Command, CommandError } from '../command.ts';

export function openApiCommand(): Command {
  return {
    path: ['openapi'],
    does: 'reads',
    json: 'prints nothing but JSON',
    synopsis: 'Prints the HTTP API as an OpenAPI 3.1 document',
    group: 'Data',
    examples: [''],
    parameters: '',
    flags: [],
    run: async (flags, terminal) => {
      if (flags.rest.length > 0) {
        throw new CommandError(`Too many arguments (expected 0, got ${flags.rest.length})`);
      }
      terminal.out(`${JSON.stringify(openApiDocument(API_ROUTES), undefined, 2)}\n`);
      return 0;
    },
  };
}
