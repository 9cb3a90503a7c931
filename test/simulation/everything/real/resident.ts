/**
 * The program that holds the namespaces of a host, and does there what needs its loopback address:
 * requests to the agent, calls through sidecars, and the services that are called.
 */

import { connect, createServer } from 'node:net';
import { hostname } from 'node:os';
import { SECOND_MS } from '../../../../src/base/time.ts';
import { HttpClient } from '../../../../src/wire/http/client.ts';
import type { Answer, Request } from '../stage.ts';

const LOOPBACK = '127.0.0.1';
const REQUEST_MS = 15 * SECOND_MS;
const CALL_MS = 5 * SECOND_MS;

async function request({ token, ...asked }: Request): Promise<Answer> {
  const client = new HttpClient({ url: `${LOOPBACK}:8500`, token });
  try {
    const { status, body } = await client.request({ ...asked, timeoutMs: REQUEST_MS });
    return { status, text: body.toString('utf8') };
  } catch (error) {
    return { status: 0, text: String(error) };
  } finally {
    client.close();
  }
}

function call(port: number): Promise<string> {
  return new Promise((resolve) => {
    let received = '';
    const socket = connect(port, LOOPBACK).setEncoding('utf8');
    socket.setTimeout(CALL_MS, () => socket.destroy());
    socket.on('data', (text: string) => {
      received += text;
      if (received.endsWith('\n')) socket.destroy();
    });
    socket.on('error', () => {});
    socket.on('close', () => resolve(received.endsWith('\n') ? received.trimEnd() : ''));
  });
}

function serve(port: number): void {
  createServer((socket) => {
    socket.on('error', () => {}).resume();
    socket.write(`${hostname()}\n`);
  }).listen(port, LOOPBACK);
}

const SERVICES = { request, call, serve };
export type Services = typeof SERVICES;

interface Asked {
  readonly id: number;
  readonly service: keyof Services;
  readonly argument: never;
}

process.on('message', async ({ id, service, argument }: Asked) => {
  process.send?.({ id, result: await SERVICES[service](argument) });
});
process.send?.({ id: 0 });
