import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { addressOf, listen } from '../../../src/testing/loopback';
import {
  ScriptedModel,
  type ScriptedReply,
  type ScriptedRequest,
  type ScriptedToolCall,
} from '../../../src/testing/scripted-model';
import type { Job } from '../team/job';
import { Service, type ServiceRequest } from './service';

/** Price of the scripted model in US dollars per million tokens. */
export const PRICE = { input: 1, output: 2 } as const;
const INPUT_TOKENS = 100;
/** The bookings that the supervisor delegates, by turn. */
const BOOKINGS = [['flight', 'hotel'], ['car']];

/** The HTTP server and the model provider. Both pass each request to the {@link Service} of its cell. */
export class Services {
  private readonly cells = new Map<string, Service>();

  private constructor(
    private readonly server: Server,
    private readonly model: ScriptedModel,
  ) {
    // A connection that the server closes just before it is used would cost an agent an attempt.
    server.keepAliveTimeout = 0;
    server.on('request', (request, response) => {
      this.serve(request, response).catch(() => response.destroy());
    });
    model.becomes((request) => this.answer(request));
  }

  static async start(): Promise<Services> {
    return new Services(await listen(), await ScriptedModel.start(() => '', { strict: true }));
  }

  get environment(): Record<string, string> {
    return {
      SERVICE_URL: addressOf(this.server),
      OPENAI_BASE_URL: this.model.url,
      OPENAI_API_KEY: 'scripted-key',
    };
  }

  of(cell: string): Service {
    const service = this.cells.get(cell) ?? new Service();
    this.cells.set(cell, service);
    return service;
  }

  /** Sends the held replies of all cells. */
  release(): void {
    for (const service of this.cells.values()) service.release();
  }

  async close(): Promise<void> {
    this.server.close().closeAllConnections();
    await this.model.close();
  }

  private async serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { cell, ...request } = (await json(incoming)) as ServiceRequest & { cell: string };
    const service = this.of(cell);
    const reply = service.receive(request);
    if (reply === 'hold') await service.hold();
    if (reply !== 'hang') {
      response.end(reply);
    } else if (!response.closed) {
      service.hanging += 1;
      response.once('close', () => (service.hanging -= 1));
    }
  }

  /** Makes the tool calls of each turn, and then answers. Each turn uses all output tokens that it may. */
  private async answer({
    messages,
    system,
    tools,
    turn,
    maxOutputTokens: outputTokens = 0,
  }: ScriptedRequest): Promise<ScriptedReply> {
    const prompt = messages[0]?.text ?? '';
    const [, cell = '', id = ''] = /"cell":"([^"]+)","id":"([^"]+)"/.exec(prompt) ?? [];
    const service = this.of(cell);
    const toolResult = messages.findLast(({ role }) => role === 'tool')?.text;
    const { name, toolCalls } = system.startsWith('Start a job')
      ? chooseChatMove(messages)
      : { name: `${id} call ${turn}`, toolCalls: listToolCalls(tools, service, cell, id)[turn - 1] };
    const reply = service.receive({ name, prompt, system, toolResult });
    if (reply === 'hang') return { kind: 'hang' };
    if (reply === 'hold') await service.hold();
    else if (reply !== 'ok') return { kind: 'error', status: reply === 'fail' ? 500 : 400 };
    service.billed.calls += 1;
    service.billed.tokens += INPUT_TOKENS + outputTokens;
    service.billed.microUsd += INPUT_TOKENS * PRICE.input + outputTokens * PRICE.output;
    const content = toolCalls === undefined ? { text: 'written' } : { toolCalls };
    return { kind: 'answer', usage: { inputTokens: INPUT_TOKENS, outputTokens }, ...content };
  }
}

/** Returns the name of the dispatcher's request, and its tool calls. A message with steps starts a job. */
function chooseChatMove(messages: ScriptedRequest['messages']): {
  name: string;
  toolCalls?: ScriptedToolCall[];
} {
  const last = messages.findLastIndex(({ role }) => role === 'user');
  const [, sent] = /message:(\{.*\})$/.exec(messages[last]?.text ?? '') ?? [];
  if (sent === undefined) return { name: 'chat notice' };
  const { cell, steps } = JSON.parse(sent) as Job;
  if (steps.length === 0 || last < messages.length - 1) return { name: 'chat answer' };
  return { name: 'chat start', toolCalls: [{ name: 'errand', input: { cell, steps } }] };
}

/** Returns the tool calls of a step, by turn: the commands, two counts, the bookings, or one lookup. */
function listToolCalls(
  tools: ScriptedRequest['tools'],
  { commands }: Service,
  cell: string,
  id: string,
): ScriptedToolCall[][] {
  const has = (tool: string): boolean => tools.some(({ name }) => name === tool);
  if (has('bash')) return commands.map((command) => [{ name: 'bash', input: { command } }]);
  const count = { name: 'count', input: { cell, id } };
  if (has('remember')) return [[{ name: 'remember', input: { fact: `fact of ${id}` } }, count], [count]];
  if (has('count')) return [[count], [count]];
  if (!has('booker')) return [[{ name: 'lookup', input: { cell, id } }]];
  return BOOKINGS.map((ids) =>
    ids.map((one) => ({ name: 'booker', input: { cell, id: one, previous: null } })),
  );
}
