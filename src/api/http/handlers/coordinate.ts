/** `/v1/coordinate/…` */

import { list, sequence } from '../../../model/json/output.ts';
import * as method from '../../../rpc/methods/coordinate.ts';
import type { HttpContext } from '../context.ts';
import { coordinateUpdateInput } from '../json/coordinate-bodies.ts';
import { coordinateJson, datacenterMapJson } from '../json/objects.ts';
import {
  emptyAnswer,
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
} from '../message.ts';
import { routesOf } from '../operation.ts';
import { lateHeaders, wholeDatacenter } from '../options.ts';
import { text } from '../parameters.ts';
import { call, read } from '../plain-operations.ts';

const mapsJson = list(datacenterMapJson);
const coordinatesJson = sequence(coordinateJson);
const COORDINATE_READ = {
  failedMeta: 'sent',
  parameters: { segment: text('Only those of this network segment.') },
  reply: coordinatesJson,
} as const;

export const COORDINATE_ROUTES = routesOf(
  {
    'GET /v1/coordinate/datacenters': {
      says: 'Lists the WAN coordinates of all servers.',
      rpc: method.COORDINATE_LIST_DATACENTERS,
      reply: mapsJson,
      handler: datacenters,
    },
    'GET /v1/coordinate/nodes': read({
      ...COORDINATE_READ,
      says: 'Lists the coordinates of all nodes.',
      rpc: method.COORDINATE_LIST_NODES,
      fields: ({ http, context }) => wholeDatacenter(http, context),
      shows: ({ Coordinates }, http) => [...(Coordinates ?? [])].filter(segmentFilter(http)),
    }),
    'GET /v1/coordinate/node/{node}': read({
      ...COORDINATE_READ,
      says: 'Lists the coordinates of a node.',
      rpc: method.COORDINATE_NODE,
      fields: ({ name }) => ({ Node: name }),
      shows: ({ Coordinates }, http) => {
        const found = [...(Coordinates ?? [])].filter(segmentFilter(http));
        return found.length === 0 ? undefined : found;
      },
      none: (_reply, headers, _clock, http) => emptyAnswer(404, lateHeaders(http, headers)),
    }),
    'PUT /v1/coordinate/update': call({
      says: 'Sets the coordinate of a node.',
      rpc: method.COORDINATE_UPDATE,
      body: coordinateUpdateInput,
      fields: ({ http, context, body }) => ({
        ...body,
        Datacenter: http.query.get('dc') || body.Datacenter || context.agent.own.datacenter,
      }),
    }),
  },
  {
    check: (_, { coordinates }) => {
      if (coordinates === 'disabled') throw new HttpError(401, 'Coordinate support disabled');
    },
  },
);

async function datacenters(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const maps = await context.rpc.call(method.COORDINATE_LIST_DATACENTERS, {}, http.signal);
  return jsonAnswer(mapsJson.text(maps));
}

/** Matches entries of the requested segment, or all entries if none was requested. */
function segmentFilter(http: HttpRequest): (entry: { readonly Segment: string }) => boolean {
  if (!http.query.has('segment')) return () => true;
  const segment = http.query.get('segment');
  return (entry) => entry.Segment === segment;
}
