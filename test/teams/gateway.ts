/** The HTTP server through which the workers reach the worlds. It also relays their model calls, to see who sends them. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { findControl } from '../../src/models/rules/recovery-controls';
import { addressOf, listen } from '../../src/testing/loopback';
import { ScriptedModel, type ScriptedRequest } from '../../src/testing/scripted-model';
import type { BoardReport } from './board-log';
import { type Actor, type Entry, type Report, TASK_HEADER, WORKER_HEADER } from './ledger';
import type { World } from './world';

export interface Gateway {
  readonly environment: Readonly<Record<string, string>>;
  close(): Promise<void>;
}

export async function startGateway(worlds: ReadonlyMap<string, World>): Promise<Gateway> {
  /** The world of each row and turn. */
  const entries = new Map<string, string>();
  const findWorld = (task: string): World => worlds.get(entries.get(task) ?? task) as World;

  const model = await ScriptedModel.start(
    (request) => {
      const actor = JSON.parse(request.system.split('\n')[0] ?? '') as Actor;
      return findSendersWorld(request, actor).answerModel(actor, request, readSender(request).worker);
    },
    { recovery: judgeRecovery, controls: answerControl },
  );

  /** A conversation that continues in a fork has the instructions of the original, which name that task. */
  function findSendersWorld(request: ScriptedRequest, { task }: Actor): World {
    return worlds.get(readSender(request).task) ?? findWorld(task);
  }

  function judgeRecovery(request: ScriptedRequest): string {
    const [instructions = '', , failed = ''] = request.messages[0]?.text.split('\n\n') ?? [];
    const actor = JSON.parse(/\{.*?\}/.exec(instructions)?.[0] ?? '') as Actor;
    const ids = [...failed.matchAll(/^- [\w ]+ \{"id":"([^"]+)"/gm)].map(([, id = '']) => id);
    if (ids.length === 0) throw new Error(`Expected failed calls in the recovery check, got ${failed}`);
    return findSendersWorld(request, actor).judgeRecovery(actor, ids);
  }

  function answerControl(request: ScriptedRequest): string {
    const isRecovered = findControl(request.messages[0]?.text ?? '')?.isRecovered === true;
    return findWorld(readSender(request).task).answerControl(isRecovered);
  }

  async function serve(task: string, report: Report | BoardReport | Entry, worker: number): Promise<unknown> {
    if ('place' in report) return findWorld(task).board.serve(report);
    if (report.type !== 'enter') return findWorld(task).serve(report, worker);
    entries.set(task, report.world);
    return null;
  }

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const { method, url = '', headers } = request;
    if (method !== 'POST') return response.writeHead(404).end();
    const worker = Number(headers[WORKER_HEADER]);
    const sent = await json(request);
    if (url.startsWith('/tasks/')) {
      const task = decodeURIComponent(url.slice('/tasks/'.length));
      return response.end(JSON.stringify(await serve(task, sent as Report | BoardReport | Entry, worker)));
    }
    const body = JSON.stringify({ ...(sent as object), user: `${worker} ${String(headers[TASK_HEADER])}` });
    const reply = await fetch(new URL(url, model.url), { method, body });
    const text = await reply.text();
    return response
      .writeHead(reply.status, { 'content-type': reply.headers.get('content-type') ?? '' })
      .end(text);
  }

  const server = await listen();
  server.keepAliveTimeout = 0;
  server.on('request', (request, response) => {
    answer(request, response).catch((error: Error) => response.writeHead(500).end(error.message));
  });
  return {
    environment: {
      WORLD_URL: `${addressOf(server)}/tasks`,
      OPENAI_BASE_URL: `${addressOf(server)}/v1`,
      OPENAI_API_KEY: 'scripted-key',
    },
    async close() {
      server.close().closeAllConnections();
      await model.close();
    },
  };
}

/** The relay puts the sender of a model call into its field `user`. */
function readSender({ body }: ScriptedRequest): { readonly worker: number; readonly task: string } {
  const [worker, task = ''] = String(body['user']).split(' ');
  return { worker: Number(worker), task: decodeURIComponent(task) };
}
