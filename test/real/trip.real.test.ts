// The README's team books a whole trip with a real model, and asks no person. The proxy only records the calls.
import { join } from 'node:path';
import type { TaskHandle } from '../../src/assembly/task-handle';
import { TaskFailedError } from '../../src/client/task/task-failed-error';
import { CliStage } from '../support/cli-stage';
import { INSTALL_TIMEOUT } from '../support/stack/install';
import { logOf } from '../support/team-processes';
import { BookingService } from './booking-service';
import { type LocalServer, startTripModel } from './local-servers';
import { ModelProxy } from './model-proxy';
import { type TripRun, formatConversation, formatRuns, judgeRun } from './trip-report';

// A trip can take 20 model calls of several minutes each.
jest.setTimeout(120 * 60_000);

const CONFIG = join(__dirname, '..', '..', 'examples', 'trip', 'cadre.config.ts');
/** The OpenAI model that the team names. Ollama serves SmolLM2 under this name. */
const ALIAS = 'gpt-6-luna';
/** Cadre recognises Ollama behind `OPENAI_BASE_URL` only by this port. */
const OLLAMA_PORT = 11_434;
const CITIES = ['Venice', 'Lisbon', 'Oslo', 'Kyoto'];

const describeTrip = process.env['CADRE_TEST_TRIP'] === '1' ? describe : describe.skip;

describeTrip("the README's team on SmolLM2-1.7B-Instruct (--trip)", () => {
  const runs: TripRun[] = [];
  let server: LocalServer;
  let proxy: ModelProxy;
  let service: BookingService;
  let cli: CliStage;

  async function runTrip(city: string): Promise<TripRun> {
    const client = await cli.client('travel');
    const began = performance.now();
    const task = await client.start('trip', { city });
    const questions = await refuseQuestions(task as TaskHandle);
    const error = await task.result().then(
      () => undefined,
      (thrown: unknown) => (thrown instanceof TaskFailedError ? thrown : Promise.reject(thrown)),
    );
    const seconds = (performance.now() - began) / 1000;
    print(`${city}: ${error?.message ?? 'completed'}\n${formatConversation(proxy.calls)}`);
    const failed = (await logOf(task as TaskHandle)).filter((event) => event.type === 'stepFailed');
    return {
      city,
      bookings: [...service.bookings.values()],
      calls: [...proxy.calls],
      questions,
      failure: error?.type,
      stepFailures: failed.map(({ failure }) => failure.type).filter((type) => type !== 'StepFailed'),
      seconds,
    };
  }

  beforeAll(async () => {
    server = await startTripModel(ALIAS);
    proxy = await ModelProxy.start(server.url, undefined, OLLAMA_PORT).catch((cause: unknown) => {
      throw new Error(`Cannot listen on port ${OLLAMA_PORT}. If Ollama is running, stop it.`, { cause });
    });
    service = await BookingService.start();
    cli = await CliStage.start();
    const variables = { OPENAI_BASE_URL: proxy.url, OPENAI_API_KEY: 'any', TRAVEL_API: service.url };
    await cli.start(['worker', '--config', CONFIG], variables).says(/worker ready/);
  }, INSTALL_TIMEOUT);

  beforeEach(() => {
    proxy.reset();
    service.bookings.clear();
  });

  afterAll(async () => {
    if (runs.length > 0) print(formatRuns(runs));
    await cli?.close();
    await service?.close();
    await proxy?.close();
    await server?.stop();
  });

  test.each(CITIES)('a trip to %s completes with three bookings, and without a question', async (city) => {
    const run = await runTrip(city);
    runs.push(run);
    expect([judgeRun(run), run.questions]).toEqual(['whole trip', []]);
  });
});

/** Answers `undo` to the final check and `no` to an approval, so that the task ends. Returns the questions. */
async function refuseQuestions(task: TaskHandle): Promise<string[]> {
  const questions: string[] = [];
  for await (const event of task.events({ follow: true })) {
    if (event.type !== 'questionAsked') continue;
    questions.push(event.question);
    await task.answer(event.step, event.options?.includes('undo') ? 'undo' : 'no', { hash: event.hash });
  }
  return questions;
}

/** Writes to standard output, because Jest holds back standard error and decorates `console.log`. */
function print(text: string): void {
  process.stdout.write(`\n${text}\n`);
}
