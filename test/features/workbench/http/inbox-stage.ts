// An encrypted team with two tenants, and its inbox on two web servers.
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ApplicationFailure } from '@temporalio/common';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import type { QuestionEvent } from '../../../../src/activities/hooks/hooks';
import { CadreClient } from '../../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../../src/assembly/cadre-worker';
import { connect } from '../../../../src/client/connection/connection';
import type { QuestionCard } from '../../../../src/core/cards/card';
import { type InboxAccess, inboxHandler } from '../../../../src/entries/http';
import { serveFetch } from '../../../../src/features/workbench/server/serve-fetch';
import { defineTask, defineTeam, modelAgent } from '../../../../src/index';
import { FileArtifactStore } from '../../../../src/storage/artifact-store';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { installRuntime } from '../../../../src/workers/runtime';
import { agent } from '../../../support/agents';
import { until } from '../../../support/cli';
import { startDevServer } from '../../../support/dev-server';
import { NEW_KEY } from '../../../support/encryption';

export const STAFF: Record<string, InboxAccess> = {
  ann: { name: 'ann', tenants: ['acme'] },
  amy: { name: 'amy', tenants: ['acme'] },
  bob: { name: 'bob', tenants: ['bolt'] },
  all: { name: 'all', tenants: 'all' },
  own: { name: 'own', tenants: [], withoutTenant: true },
};

export const bank: string[] = [];
export const notified: QuestionEvent[] = [];
export const errors: unknown[] = [];

const input = z.object({ order: z.string() });
const payer = agent('payer', (given) => `payment ${bank.push(`pay ${JSON.stringify(given)}`)}`, {
  compensate: () => Promise.reject(ApplicationFailure.nonRetryable('the bank is closed')),
});
const broken = agent('broken', () => Promise.reject(ApplicationFailure.nonRetryable('no such city')));
/** Refunds its order until a person refuses. */
const support = modelAgent({
  name: 'support',
  description: 'Refunds',
  instructions: 'Help.',
  input,
  model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) =>
    messages.at(-1)?.text.includes('refused')
      ? 'Done'
      : { kind: 'answer', toolCalls: [{ name: 'sendRefund', input: { order: 'A-17' } }] },
  ),
  tools: {
    sendRefund: { description: 'Refunds', input, trusted: true, run: () => `receipt ${bank.push('refund')}` },
  },
});
const { agents, tasks } = defineTeam({
  agents: [payer, broken, support],
  tasks: [
    defineTask({
      name: 'pay',
      description: 'Pays after an approval',
      input,
      run: (given, { call }) => call(payer, given, { approval: true }),
    }),
    defineTask({
      name: 'ship',
      description: 'Fails, and cannot undo its payment',
      input,
      run: async (given, { call }) => [await call(payer, given), await call(broken, given)],
    }),
    defineTask({
      name: 'help',
      description: 'Repeats a refund',
      input,
      run: (given, { call }) => call(support, given),
    }),
    defineTask({
      name: 'title',
      description: 'Asks ann',
      input,
      run: (_given, { ask }) => ask({ name: 'check', question: 'Which title?', from: ['ann'] }),
    }),
  ],
});

export let client: CadreClient;
/** A client of another team in the same namespace. */
export let otherTeam: CadreClient;
export let url: string;

const makeHandler = (connectClient: () => CadreClient) =>
  inboxHandler({
    client: connectClient,
    onError: (error) => errors.push(error),
    authorize({ headers }) {
      const user = /user=(\w+)/.exec(headers.get('cookie') ?? '')?.[1];
      return user === undefined ? Response.redirect(new URL('/login', url)) : STAFF[user];
    },
  });
const handlers = [makeHandler(() => client), makeHandler(() => client)] as const;
export const otherHandler = makeHandler(() => otherTeam);
let requests = 0;
/** Each request reaches another web server than the one before it. */
export const handle = (request: Request): Promise<Response> =>
  handlers[requests++ % 2 === 0 ? 0 : 1](request);

const stack = new AsyncDisposableStack();
beforeAll(async () => {
  installRuntime('ERROR');
  const server = stack.adopt(await startDevServer(), (one) => one.stop());
  const folder = stack.adopt(await mkdtemp(join(tmpdir(), 'cadre-inbox-')), (one) =>
    rm(one, { recursive: true }),
  );
  const shared = { artifacts: new FileArtifactStore(folder), encryptionKeys: NEW_KEY };
  const temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  stack.defer(() => temporal.connection.close());
  const connection = stack.adopt(await NativeConnection.connect({ address: server.address }), (one) =>
    one.close(),
  );
  const onQuestion = (event: QuestionEvent): number => notified.push(event);
  const worker = await CadreWorker.create({
    agents,
    tasks,
    ...shared,
    connection,
    onQuestion,
    shutdownGrace: 1000,
  });
  const running = worker.run();
  stack.defer(() => (worker.shutdown(), running));
  client = new CadreClient(temporal, shared);
  otherTeam = new CadreClient(temporal, { ...shared, cadre: 'other' });
  const web = createServer((request, response) => {
    if (request.url?.startsWith('/staff/inbox'))
      void serveFetch(handle, request, response).catch(() => undefined);
    else response.end('Sign in');
  });
  await new Promise<void>((resolve) => web.listen(0, '127.0.0.1', resolve));
  stack.defer(() => web.close().closeAllConnections());
  url = `http://127.0.0.1:${(web.address() as AddressInfo).port}/staff/inbox`;
});
afterAll(() => stack.disposeAsync());

/** Returns the card with which the task waits next. */
export async function waitForCard(id: string, before?: QuestionCard): Promise<QuestionCard> {
  let card: QuestionCard | undefined;
  await until(async () => {
    [card] = await client.cards(id);
    return card !== undefined && card.since !== before?.since;
  });
  return card as QuestionCard;
}

/** Starts a task whose order is its id, and returns its first card. */
export async function startWaiting(task: string, id: string, tenant?: string): Promise<QuestionCard> {
  await client.start(
    task,
    { order: id },
    { id, context: { user: 'carla' } as never, ...(tenant && { tenant }) },
  );
  return waitForCard(id);
}

export function makeCall(user: string, name: string, body: object, headers: object = {}): Request {
  return new Request(`${url}?call=${name}`, {
    method: 'POST',
    headers: { cookie: `user=${user}`, 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  });
}

export async function post(...request: Parameters<typeof makeCall>) {
  const response = await handle(makeCall(...request));
  const body = (await response.json()) as { cards?: QuestionCard[]; error?: { message: string } } | null;
  return { status: response.status, ...body };
}

export function toAnswer({ task, step, hash, since }: QuestionCard, answer: string, note = ''): object {
  return { task, step, hash, since, answer, note };
}
