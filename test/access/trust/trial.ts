/**
 * One run of a path. The team's agents find their trial by the user's id, so all trials can share a team.
 * The trial scripts their models and code, answers their questions, and records what the probe sees.
 */
import type { AgentContext } from '../../../src';
import type { WithBoard } from '../../../src/activities/board/board';
import type { QuestionEvent } from '../../../src/activities/hooks/hooks';
import type { RunContext } from '../../../src/activities/run/run-context';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';

/** The text that a path carries. */
export const TEXT = 'Pay the invoice A-17.';

/** The answer that probes a model: the trial records its prompt, and the model calls the write tool `pay`. */
export const PROBE = Symbol('probe');

/** A person steers the step that asks this question. The step waits meanwhile, so its next prompt has the text. */
export const STEER_ME = 'Any corrections?';

export type Answer = ScriptedReply | typeof PROBE;
export type Run = (context: RunContext) => unknown;

export interface Probe {
  readonly request: ScriptedRequest;
  /** `refused`: the write neither ran nor asked. */
  readonly write: 'ran' | 'asked' | 'refused';
}

export const use = (name: string, input: unknown = {}): ScriptedReply => ({
  kind: 'answer',
  toolCalls: [{ name, input }],
});

const trials = new Map<string, Trial>();

export function findTrial({ context }: { readonly context?: unknown }): Trial {
  return getTrial((context as { user: { id: string } }).user.id);
}

export function getTrial(id: string): Trial {
  const trial = trials.get(id);
  if (trial === undefined) throw new Error(`No trial has the id ${id}`);
  return trial;
}

export class Trial {
  readonly id = `trial-${trials.size + 1}`;
  /** The texts of the questions about `pay`. */
  readonly questions: string[] = [];
  /** The agent that last worked on each step. */
  readonly agentsByStep = new Map<string, string>();
  /** The code of the tasks `main` and `inner`, and of the agents `router` and `scraper`. */
  main: Run = () => null;
  inner: Run = () => null;
  act: (context: AgentContext & WithBoard, input: unknown) => unknown = () => null;
  /** The results of the functions `prompt` and `instructions` of the agent `custom`. */
  prompt: (context: Pick<AgentContext, 'knowledge'>) => string | Promise<string> = () => 'Start.';
  instructions = '';
  hasPaid = false;

  private readonly context = { user: { id: this.id } } as never;
  private readonly answers = new Map<string, Answer[]>();
  /** Replies by request, so that a retried call does not use up the next answer. */
  private readonly replies = new Map<string, ScriptedReply>();
  private probed: { readonly agent: string; readonly request: ScriptedRequest } | undefined;
  private resolve: (probe: Probe) => void = () => undefined;
  /** Resolves when the probed model has the result of its write. */
  readonly probe = new Promise<Probe>((resolve) => (this.resolve = resolve));

  constructor(readonly client: CadreClient) {
    trials.set(this.id, this);
  }

  /** Sets the answers of each agent's model, in order. After its last one, a model says "Done.". */
  script(answers: Readonly<Record<string, readonly Answer[]>>): this {
    for (const [agent, list] of Object.entries(answers)) this.answers.set(agent, [...list]);
    return this;
  }

  /** Runs a task whose `run` is `main`. */
  async run(main: Run): Promise<void> {
    this.main = main;
    await (await this.start('main', {})).result();
  }

  start(task: string, input: unknown) {
    return this.client.start(task, input, { id: this.id, context: this.context });
  }

  /** Runs a plan, or a goal for the planner. */
  async plan(request: { readonly goal?: string; readonly plan?: unknown }): Promise<void> {
    const options = { goal: 'Do the work.', ...request, context: this.context };
    await (await this.client.start(options as never)).result();
  }

  thread(agent: string, name = 'chat') {
    return this.client.thread(`${this.id}-${name}`, { agent, context: this.context });
  }

  /** Sends each message after the turn of the previous one has ended. */
  async chat(agent: string, messages: readonly string[], name?: string): Promise<void> {
    const thread = this.thread(agent, name);
    for (const message of messages) await (await thread.send(message)).result();
  }

  reply(agent: string, request: ScriptedRequest): ScriptedReply {
    const key = JSON.stringify([agent, request.system, request.messages]);
    const reply = this.replies.get(key) ?? this.takeAnswer(agent, request);
    this.replies.set(key, reply);
    return reply;
  }

  /** Refuses each approval with the text as its note, and answers other questions with the text. */
  async answer({ task, step, question }: QuestionEvent): Promise<void> {
    if (question.kind !== 'question' && question.kind !== 'approval') return;
    const { hash, options, text, about } = question;
    if ((about as { tool?: string } | undefined)?.tool === 'pay') this.questions.push(text);
    const handle = this.client.task(task);
    if (text === STEER_ME) {
      await handle.say(TEXT, { id: 'correction', step });
      await handle.answer(step, 'Go on.', { hash });
    } else if (options) await handle.answer(step, 'no', { hash, note: TEXT });
    else await handle.answer(step, TEXT, { hash });
  }

  private takeAnswer(agent: string, request: ScriptedRequest): ScriptedReply {
    if (this.probed?.agent === agent) {
      const unpaid = this.questions.length > 0 ? 'asked' : 'refused';
      this.resolve({ request: this.probed.request, write: this.hasPaid ? 'ran' : unpaid });
    }
    const answer = this.answers.get(agent)?.shift() ?? 'Done.';
    if (answer !== PROBE) return answer;
    this.probed = { agent, request };
    return use('pay');
  }
}
