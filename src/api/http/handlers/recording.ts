/** `/v1/agent/recording`: the flight recording of this agent, or of a server, for `mobius debug`. */

import { ownRecording } from '../../../agent/recording/answer.ts';
import { Recording, RecordingRequest } from '../../../model/cluster/recording.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import { ONLY_READS } from '../../../rpc/effect.ts';
import { OPERATOR_RECORDING } from '../../../rpc/methods/recording.ts';
import type { HttpContext } from '../context.ts';
import {
  badRequest,
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
} from '../message.ts';
import { routesOf } from '../operation.ts';
import { tokenOf } from '../options.ts';
import { text } from '../parameters.ts';
import { onNode } from '../rights.ts';

const recordingJson = jsonOf(Recording);
const GZIP = 'application/gzip';

const parameters = {
  node: text('A server, in place of this agent. It needs operator:read, and agent:read on it.'),
  dc: text('The datacenter of that server.'),
};

export const RECORDING_ROUTES = routesOf(
  {
    'GET /v1/agent/recording': {
      says: "Lists the files of a node's flight recorder; with `dc` alone, the servers there.",
      effect: ONLY_READS,
      reply: recordingJson,
      handler: async (http, context) =>
        jsonAnswer(recordingJson.text((await asked(http, context, 0)).Recording)),
    },
    'GET /v1/agent/recording/{file}': {
      says: "Sends one file of a node's flight recorder, by its number.",
      effect: ONLY_READS,
      reply: GZIP,
      handler: file,
    },
  },
  { parameters, rights: onNode('agent:read') },
);

async function file(http: HttpRequest, context: HttpContext, name: string): Promise<HttpAnswer> {
  if (!/^[1-9]\d{0,14}$/.test(name)) throw badRequest('A file is named by its number.');
  const { Content } = await asked(http, context, Number(name));
  if (!Content?.length) throw new HttpError(404, `The recorder has no file ${name}.`);
  return { status: 200, headers: { 'Content-Type': GZIP }, body: Content };
}

function asked(http: HttpRequest, context: HttpContext, File: number) {
  const { agent, clock, recordings, rpc } = context;
  const { node, datacenter } = agent.own;
  const [Node, dc] = [http.query.get('node'), http.query.get('dc')];
  const Datacenter = dc || datacenter;
  const isOwn = Node === '' ? dc === '' : Node === node && Datacenter === datacenter;
  if (isOwn) return ownRecording({ node, datacenter, clock, recordings }, File);
  const request = { Datacenter, Node, File, Token: tokenOf(http, agent), AllowStale: true };
  return rpc.call(OPERATOR_RECORDING, RecordingRequest.of(request), http.signal);
}
