import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CadreClient } from '../../src/assembly/cadre-client';
import { openQuestions } from '../../src/core/task/details';
import { ScriptedModel, type ScriptedReply, type ScriptedRequest } from '../../src/testing/scripted-model';
import { Cli, until } from '../support/cli';
import type { RealStack } from '../support/stack/real-stack';
import { TemporaryFolder } from '../support/temporary-folder';
import { SECRETS } from './team/secrets';

export const PATIENCE = 300_000;
/** The jobs that each make two model calls and one booking. */
export const JOBS = ['job-large', 'job-row1', 'job-row2', 'job-row3', 'job-task', 'job-turn'];
const SCOPE = { context: { user: { id: SECRETS.context } } };

function jobOf({ messages }: ScriptedRequest): string {
  return /job-[a-z\d]+/.exec(messages[0]?.text ?? '')?.[0] ?? '';
}

/** Tasks, a batch and a thread with planted secrets, on two workers. */
export class PlantedWork {
  private release = (): void => undefined;
  private readonly released = new Promise<void>((resolve) => (this.release = resolve));

  private constructor(
    private readonly client: CadreClient,
    private readonly cli: Cli,
    private readonly model: ScriptedModel,
  ) {
    model.becomes((request) => this.answer(request));
  }

  static async start(stack: RealStack): Promise<PlantedWork> {
    const client = await stack.client('planted');
    const model = await ScriptedModel.start(() => '', { strict: true });
    const provider = { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'scripted-key' };
    const cli = new Cli(new TemporaryFolder(), {
      ...stack.environment,
      ...stack.workerEnvironment,
      ...provider,
    });
    const work = new PlantedWork(client, cli, model);
    await stack
      .startWorkers(cli, join(__dirname, 'team', 'cadre.config.ts'))
      .catch(async (error: unknown) => {
        await work.close();
        throw error;
      });
    return work;
  }

  /** The job of each model call, sorted. */
  get calls(): string[] {
    return this.model.calls.map(({ request }) => jobOf(request)).sort();
  }

  /** The job of each booking, sorted. */
  get bookings(): string[] {
    return readFileSync(join(this.cli.folder.path, 'bookings.log'), 'utf8').trim().split('\n').sort();
  }

  /** Starts the jobs, and waits until each is in its last model call. Returns a function that gets their results. */
  async begin(): Promise<() => Promise<unknown[]>> {
    const { client } = this;
    const rows = JOBS.filter((job) => job.includes('row')).map((job) => `${job} ${SECRETS.row}`);
    const batch = await client.batch({ task: 'book', rows, ...SCOPE });
    const tasks = [
      await client.start('book', `job-task ${SECRETS.input}`, SCOPE),
      await client.start('book', 'job-large', SCOPE),
      await client.thread('support', { agent: 'clerk', ...SCOPE }).send(`job-turn ${SECRETS.message}`),
    ];
    await until(() => this.calls.length >= 2 * JOBS.length, PATIENCE);
    return async () => {
      const results: unknown[] = await Promise.all(tasks.map((task) => task.result()));
      for await (const row of batch) results.push(row.kind === 'completed' ? row.output : row);
      return results;
    };
  }

  /** Lets the model send its last answers, and waits until it has. */
  async finishCalls(): Promise<void> {
    this.release();
    await until(() => this.model.calls.every(({ endedAt }) => endedAt !== undefined));
  }

  /** Runs a task that asks a person. Returns the question and the result. */
  async ask(): Promise<unknown[]> {
    const task = await this.client.start('ask', SECRETS.input, SCOPE);
    await until(async () => openQuestions((await task.describe()).state).length > 0, PATIENCE);
    const question = await task.question('asker');
    await task.answer('asker', SECRETS.answer, { hash: question.hash });
    return [JSON.stringify(question), await task.result()];
  }

  /** Runs a task whose agent fails, and one whose model fails. Returns the messages of their errors. */
  async fail(): Promise<unknown[]> {
    const steps = [{ id: 'refuse', agent: 'refuser', instruction: SECRETS.instructions }];
    const tasks = [
      await this.client.start({ goal: SECRETS.goal, plan: { steps } }, SCOPE),
      await this.client.start('book', 'job-refused', SCOPE),
    ];
    return Promise.all(tasks.map((task) => task.result().catch((error: Error) => error.message)));
  }

  async close(): Promise<void> {
    await this.cli.stop();
    await this.model.close();
    this.cli.folder.remove();
  }

  private async answer(request: ScriptedRequest): Promise<ScriptedReply> {
    const job = jobOf(request);
    if (job === 'job-refused') return { kind: 'error', status: 400, message: SECRETS.modelError };
    if (request.turn === 1)
      return { kind: 'answer', toolCalls: [{ name: 'book', input: { job, note: SECRETS.toolInput } }] };
    await this.released;
    return SECRETS.modelAnswer + (job === 'job-large' ? SECRETS.largeOutput.padEnd(40_000, '.') : '');
  }
}
