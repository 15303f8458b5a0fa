/** Draws the steps of lives from their seeds, runs them at the same time, and shrinks a life that breaks a rule. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { mapConcurrently } from '../../../../../src/util/map-concurrently';
import { Random } from '../../../../support/random';
import { closeAccount } from './budget';
import { drawEnding } from './ending';
import { checkErasure } from './erasure';
import { BrokenRule, Life } from './life';
import type { Neighbour } from './neighbour';
import type { Loss } from './network';
import { OPERATIONS, type Operation } from './operations';
import type { Page } from './page';
import { checkRules } from './rules';
import type { Stage } from './stage';

/**
 * A step is a line such as `A send(book pay) loses-response hasty`: the page, the operation and its variant, the fate of the page's
 * next request, and the pace. By default, the user first waits until the chat pauses. A `quick` user waits only until the
 * responses have begun, and a `hasty` one does not wait.
 */
const STEP = /^([AB]) (\w+)(?:\((.*)\))?(?: loses-(request|response|stream))?(?: (quick|hasty))?$/;
const LIVES_AT_ONCE = 6;
const operations: Readonly<Record<string, Operation>> = OPERATIONS;

export interface Plan {
  /** Also chooses the version of the AI SDK, StrictMode, the first model, and whether the user has a tenant. */
  readonly seed: number;
  /** Default: drawn from the seed. */
  readonly steps?: readonly string[];
  /** See {@link drawEnding}. Default: drawn from the seed. */
  readonly ending?: string;
}

export interface Outcome extends Required<Plan> {
  readonly failure?: { readonly rule: string; readonly report: string };
}

/** A worker's start is expensive, so lives share a kill. It comes when each life has asked for it or has ended. */
export async function runLives(
  stage: Stage,
  neighbour: Neighbour,
  plans: readonly Plan[],
): Promise<Outcome[]> {
  const lives: Promise<Outcome>[] = [];
  let killWorker: (() => void) | undefined;
  const due = new Promise<void>((resolve) => (killWorker = resolve));
  let killed: Promise<void> | undefined;
  await mapConcurrently(
    plans,
    LIVES_AT_ONCE,
    (plan) =>
      new Promise<void>((startNext) => {
        const kill = (): Promise<void> => {
          startNext();
          return (killed ??= due.then(() => stage.killWorker()));
        };
        lives.push(runLife(stage, neighbour, plan, kill).finally(startNext));
      }),
  );
  killWorker?.();
  return Promise.all(lives);
}

async function runLife(
  stage: Stage,
  neighbour: Neighbour,
  plan: Plan,
  kill: () => Promise<void>,
): Promise<Outcome> {
  const { seed, ending = drawEnding(new Random(-seed)) } = plan;
  const options = {
    sdk: seed % 2 === 0 ? 6 : 7,
    isStrict: seed % 3 === 0,
    hasTenant: seed % 4 >= 2,
    model: seed % 5 === 1 ? 'small' : 'large',
  } as const;
  const life = new Life(stage, options, kill);
  const steps: string[] = [];
  try {
    await takeSteps(life, plan, steps);
    await checkRules(life);
    await checkErasure(life, ending, neighbour);
    return { seed, steps, ending };
  } catch (error) {
    return { seed, steps, ending, failure: reportFailure(life, { seed, steps, ending }, error) };
  } finally {
    for (const closing of [...life.pages, ...life.visitors, ...life.networks]) closing.close();
    life.world.finishWork();
    await closeAccount(life);
  }
}

/** Drops steps and parts of the ending for as long as the same rule breaks. Starts no further round after `deadline`. */
export async function shrink(
  stage: Stage,
  neighbour: Neighbour,
  failed: Outcome,
  deadline: number,
): Promise<Outcome> {
  if (Date.now() >= deadline) return failed;
  const { seed, steps, ending, failure } = failed;
  const sizes = [...new Set([Math.ceil(steps.length / 2), 2, 1])];
  const plans: Plan[] = sizes.flatMap((size) =>
    steps.flatMap((_step, index) =>
      index % size === 0 ? [{ seed, ending, steps: steps.toSpliced(index, size) }] : [],
    ),
  );
  const parts = ending.split(' ').filter(Boolean);
  for (const index of parts.keys()) plans.push({ seed, steps, ending: parts.toSpliced(index, 1).join(' ') });
  const [shortest] = (await runLives(stage, neighbour, plans))
    .filter((outcome) => outcome.failure?.rule === failure?.rule)
    .toSorted((one, other) => one.steps.length - other.steps.length);
  return shortest ? shrink(stage, neighbour, shortest, deadline) : failed;
}

/** Adds each step to `taken`, and skips those that the page does not offer. */
async function takeSteps(life: Life, { seed, steps }: Plan, taken: string[]): Promise<void> {
  life.pages.push(await life.loadPage('A'), await life.loadPage('B'));
  for await (const step of steps ? paceSteps(life, steps) : drawSteps(life, new Random(seed))) {
    const [, tab, name = '', variant = '', loss] = STEP.exec(step) ?? [];
    const [page, operation] = [life.pages[tab === 'A' ? 0 : 1] as Page, operations[name]];
    if (operation === undefined) throw new Error(`Expected a step such as "A send(book)", got "${step}"`);
    if (operation.isPossible?.(page, life) === false) continue;
    taken.push(step);
    life.log(`STEP ${step}`);
    page.network.loss = loss as Loss | undefined;
    await operation.run(page, life, variant);
  }
}

async function* paceSteps(life: Life, steps: readonly string[]): AsyncGenerator<string> {
  for (const step of steps) {
    await keepPace(life, STEP.exec(step)?.[5]);
    yield step;
  }
}

/** The user chooses among the buttons that the page shows, so the steps of a seed can vary with the timing. */
async function* drawSteps(life: Life, random: Random): AsyncGenerator<string> {
  let tab = 0;
  let hasKilled = false;
  for (let left = random.between(4, 9); left > 0; left -= 1) {
    const pace = random.oneOf(['', '', '', 'quick', 'hasty']);
    await keepPace(life, pace);
    const page = life.pages[tab] as Page;
    const choices = Object.entries(operations).filter(
      ([name, one]) => one.isPossible?.(page, life) !== false && !(name === 'kill' && hasKilled),
    );
    const [name, { variants = [''] }] = random.oneOf(
      choices.flatMap((choice) => Array.from({ length: choice[1].weight }, () => choice)),
    );
    hasKilled ||= name === 'kill';
    const variant = random.oneOf(variants);
    const loss = random.between(0, 1) < 0.2 && `loses-${random.oneOf(['request', 'response', 'stream'])}`;
    yield ['AB'[tab], variant ? `${name}(${variant})` : name, loss, pace].filter(Boolean).join(' ');
    if (random.between(0, 1) < 0.3) tab = 1 - tab;
  }
}

async function keepPace(life: Life, pace: string | undefined): Promise<void> {
  if (pace === 'hasty') await delay(0);
  else await (pace === 'quick' ? life.waitForResponses() : life.waitForPause());
}

/** Writes the trace at once, so that it outlasts a time limit. */
function reportFailure(
  { pages, trace }: Life,
  { seed, steps, ending }: Outcome,
  error: unknown,
): NonNullable<Outcome['failure']> {
  const [rule, cause] =
    error instanceof BrokenRule ? [error.rule, error.message] : [String(error), (error as Error).stack];
  const views = pages.map(({ chat, lines }, index) =>
    [`Page ${'AB'[index]} (${chat.status}):`, ...lines].join('\n  '),
  );
  const report = [
    `CADRE_TEST_SEEDS=${seed} CADRE_TEST_STEPS='${steps.join('; ')}' CADRE_TEST_ENDING='${ending}'`,
    cause,
    ...views,
  ].join('\n');
  const file = join(mkdtempSync(join(tmpdir(), 'cadre-life-')), `${seed}.log`);
  writeFileSync(file, [report, '', ...trace, ''].join('\n'));
  return { rule, report: `${report}\nAll requests and responses: ${file}` };
}
