/**
 * The outside world of the fleet: a service with a ledger of effects, and a model provider.
 *
 * 1. It never looks for duplicates, so an effect that is requested twice is in the ledger twice.
 * 2. It refuses only a late request of an attempt about which `reconcile`, `compensate` or a person has asked.
 */
import type { Server } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import type { QuestionEvent } from 'cadre';
import { addressOf, listen } from '../../src/testing/loopback';
import { ScriptedModel, type ScriptedReply, type ScriptedRequest } from '../../src/testing/scripted-model';
import type { Random } from '../support/random';
import { type Chat, type Job, type Move, flatten, formatFact } from './program';

export interface Effect {
  readonly job: string;
  readonly id: string;
  readonly what: 'done' | 'undone';
  readonly key: string;
  readonly attempt: number;
  readonly resolutions: number;
}

/** The files that a step with a workspace has returned, by path. */
export interface Tree extends Pick<Effect, 'job' | 'id'> {
  readonly files: Readonly<Record<string, string>>;
}

export type WorldRequest =
  | ({ readonly type: 'tree' } & Tree)
  | { readonly type: 'effect' | 'reconcile'; readonly effect: Effect }
  | ({ readonly type: 'close' } & Pick<Effect, 'job' | 'id' | 'key'>)
  | { readonly type: 'question'; readonly event: QuestionEvent };

export interface WorldReply {
  readonly happened: boolean;
}

/** A request of a machine. */
export interface Seen {
  readonly machine: string;
  readonly at: number;
}

/** A request for an effect of the agent with a throttle, or of its compensation. */
export interface ThrottledCall extends Seen, Pick<Effect, 'job' | 'id'> {
  /** Infinity while the request is open. */
  end: number;
}

export interface ModelCall extends Seen {
  /** The step's id and the number of the answer. */
  readonly name: string;
  /** The jobs that the prompt names, in order. */
  readonly jobs: readonly string[];
  /** The facts in the instructions and in the step's tool results. */
  readonly facts: readonly { readonly customer: string; readonly job: string }[];
  /** The values that the step's notes have read from the counters of the team and of the customer. */
  readonly counts: readonly { readonly note: string; readonly values: readonly number[] }[];
}

/** The part of a customer's saved knowledge that belongs to one job. */
export interface Saved {
  readonly facts: readonly string[];
  readonly count: number;
}

/** The requests and approvals of one job. */
export class Dossier {
  readonly effects: (Effect & Seen)[] = [];
  readonly calls: ModelCall[] = [];
  readonly trees: Tree[] = [];
  /** The reads of the customer's knowledge: one right after the result, and one at the end of the run. */
  readonly saved: Saved[] = [];
  /** The job's counter in the team's knowledge at the end of the run. */
  teamCount = 0;
  /** The statuses in the notices of a background job at the end of the run. */
  notices: readonly string[] = [];
  /** Times at which a person sent `yes`, by id. */
  readonly approved = new Map<string, number>();
  /** Lowest rank of an attempt that is still accepted, by id and `what`. */
  private readonly floors = new Map<string, number>();

  constructor(readonly job: Job) {}

  /** Refuses the requests of earlier attempts from now on. Returns the effect if it has happened. */
  fence({ id, what, ...by }: Omit<Effect, 'job' | 'key'>): Effect | undefined {
    this.floors.set(`${id} ${what}`, Math.max(rank(by), this.floors.get(`${id} ${what}`) ?? 0));
    return this.effects.find((one) => one.id === id && one.what === what);
  }

  accepts(effect: Effect): boolean {
    return rank(effect) >= (this.floors.get(`${effect.id} ${effect.what}`) ?? 0);
  }
}

function rank({ attempt, resolutions }: Pick<Effect, 'attempt' | 'resolutions'>): number {
  return resolutions * 1000 + attempt;
}

const REQUEST = /request:(job\d+)\/(s\d+)/g;
const FACT = /fact:(customer\d+)\/(job\d+)/g;
const COUNT = /count:(s\d+)\/(\d+)\/(\d+)/g;

export class World {
  /** Effects and model calls that are in progress. */
  readonly underWay = new Set<Seen>();
  readonly throttled: ThrottledCall[] = [];
  onQuestion: (event: QuestionEvent) => void = () => undefined;
  private readonly dossiers = new Map<string, Dossier>();
  private readonly models: ScriptedModel[] = [];

  private constructor(
    private readonly server: Server,
    private readonly random: Random,
  ) {
    server.keepAliveTimeout = 0;
    server.on('request', (request, response) => {
      void json(request)
        .then((body) => this.serve(body as WorldRequest, request.url?.slice(1) ?? ''))
        .then(
          (happened) => response.end(JSON.stringify({ happened })),
          (error: Error) => response.writeHead(409).end(error.message),
        );
    });
  }

  static async start(random: Random): Promise<World> {
    return new World(await listen(), random);
  }

  get address(): string {
    return new URL(addressOf(this.server)).host;
  }

  /** Returns the address at which one machine reaches the model provider. */
  async modelFor(machine: string): Promise<string> {
    const model = await ScriptedModel.start((request) => this.answer(request, machine), { strict: true });
    this.models.push(model);
    return new URL(model.url).host;
  }

  open(job: Job): void {
    this.dossiers.set(job.id, new Dossier(job));
  }

  dossier(job: string): Dossier {
    const found = this.dossiers.get(job);
    if (found === undefined) throw new Error(`Expected the id of a job, got ${job}`);
    return found;
  }

  async close(): Promise<void> {
    this.server.close().closeAllConnections();
    await Promise.all(this.models.map((model) => model.close()));
  }

  /** Resolves to true if the effect has happened. */
  private async serve(request: WorldRequest, machine: string): Promise<boolean> {
    if (request.type === 'question') {
      this.onQuestion(request.event);
      return true;
    }
    if (request.type === 'tree') {
      this.dossier(request.job).trees.push(request);
      return true;
    }
    if (request.type === 'close') {
      const last = { attempt: 0, resolutions: Infinity };
      return this.dossier(request.job).fence({ id: request.id, what: 'done', ...last })?.key === request.key;
    }
    const { type, effect } = request;
    const dossier = this.dossier(effect.job);
    if (type === 'reconcile') return dossier.fence(effect) !== undefined;
    const call = { job: effect.job, id: effect.id, machine, at: Date.now(), end: Infinity };
    if (dossier.job.parts.flatMap(flatten).some((one) => 'isThrottled' in one && one.id === effect.id))
      this.throttled.push(call);
    return this.during(machine, async () => {
      await delay(this.random.between(20, 400));
      if (!dossier.accepts(effect)) throw new Error('This attempt is closed');
      dossier.effects.push({ ...effect, machine, at: Date.now() });
      await delay(this.random.between(20, 400));
      return true;
    }).finally(() => (call.end = Date.now()));
  }

  /** Makes the next move of the chat that the last request in the prompt names. A helper has it in its instructions. */
  private answer({ system, messages: sent }: ScriptedRequest, machine: string): Promise<ScriptedReply> {
    if (system.startsWith('Start a job')) return this.dispatch(sent, machine);
    const messages = [{ role: 'user', text: system }, ...sent];
    const named = messages.map(({ role, text }) => (role === 'user' ? [...text.matchAll(REQUEST)] : []));
    const last = named.findLastIndex((found) => found.length > 0);
    const [, job = '', id = ''] = named[last]?.at(-1) ?? [];
    const answers = messages.slice(last).filter(({ role }) => role === 'assistant').length;
    const dossier = this.dossier(job);
    const jobs = [...new Set(named.flat().map(([, one]) => one ?? ''))];
    const results = messages.slice(last).flatMap(({ role, text }) => (role === 'tool' ? [text] : []));
    const knowledge = findKnowledge([system, ...results].join('\n'));
    dossier.calls.push({ name: `${id} call ${answers + 1}`, jobs, ...knowledge, machine, at: Date.now() });
    const chat = dossier.job.parts.flatMap(flatten).find((one) => 'moves' in one && one.id === id) as Chat;
    const move = chat.moves[answers];
    return this.during(machine, async () => {
      await delay(this.random.between(200, 2000));
      return move === undefined ? id : { kind: 'answer', toolCalls: toolCallsOf(move, dossier.job, answers) };
    });
  }

  /** Starts the background job that the last message names. Answers a tool result or a notice with a text. */
  private dispatch(messages: ScriptedRequest['messages'], machine: string): Promise<ScriptedReply> {
    const [, job] = /start:(job\d+)$/.exec(messages.at(-1)?.text ?? '') ?? [];
    return this.during(machine, async () => {
      await delay(this.random.between(200, 2000));
      if (job === undefined) return 'noted';
      const input = { json: JSON.stringify(this.dossier(job).job) };
      return { kind: 'answer', toolCalls: [{ name: 'errand', input }] };
    });
  }

  private async during<Result>(machine: string, work: () => Promise<Result>): Promise<Result> {
    const seen = { machine, at: Date.now() };
    this.underWay.add(seen);
    return work().finally(() => this.underWay.delete(seen));
  }
}

function findKnowledge(text: string): Pick<ModelCall, 'facts' | 'counts'> {
  return {
    facts: [...text.matchAll(FACT)].map(([, customer = '', job = '']) => ({ customer, job })),
    counts: [...text.matchAll(COUNT)].map(([, note = '', ...values]) => ({
      note,
      values: values.map(Number),
    })),
  };
}

function toolCallsOf(move: Move, whole: Job, index: number): { name: string; input: unknown }[] {
  const job = whole.id;
  if (move.kind === 'recall') return [{ name: 'recall', input: { query: '' } }];
  if (move.kind === 'note') {
    return [
      { name: 'remember', input: { fact: formatFact(whole, move.id) } },
      { name: 'count', input: { job, id: move.id } },
    ];
  }
  if (move.kind === 'lookup') return [{ name: 'lookup', input: { job, id: `page${index}` } }];
  if (move.kind === 'notify') return [{ name: 'notify', input: { job, id: move.id } }];
  if (move.kind === 'share') return move.helpers.map(({ id }) => ({ name: 'helper', input: { job, id } }));
  if (move.kind === 'command') {
    const { id, end } = move;
    const adds =
      end === 'top' ? `cat ${id}.txt log.txt > /tmp/log; cp /tmp/log log.txt` : `echo ${id} >> log.txt`;
    // The pause lets faults hit a command that has made half of its changes.
    return [{ name: 'bash', input: { command: `echo ${id} >> ${id}.txt; sleep 1; ${adds}` } }];
  }
  return move.bookings.map(({ id, fails }) => ({ name: 'booker', input: { job, id, fails } }));
}
