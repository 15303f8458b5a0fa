/** Collects the facts about the waits of a task from its history and the store, and makes their cards. */
import type { QuestionCard } from '../../../core/cards/card';
import { describeQuestion } from '../../../core/cards/describe-question';
import type { LoadedCall, Wait, WaitFacts } from '../../../core/cards/wait-facts';
import { failureInfo } from '../../../core/errors/failure-info';
import { isKeptByFork } from '../../../core/event-log/standing-effects';
import { INITIAL_TASK_STATE } from '../../../core/event-log/state';
import { originalId, resumeId } from '../../../core/naming/names';
import { isToolAgentName, shortAgentName } from '../../../core/naming/tool-agent';
import { findAgentInQuestion } from '../../../core/task/details';
import { kebabCase } from '../../../core/text/kebab-case';
import { valueAt } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { mapConcurrently } from '../../../util/map-concurrently';
import { readThreadOfTask } from '../../listing/read-thread';
import { readChangedCalls } from '../changed-calls';
import type { TaskEffect } from '../effects';
import { questionOf } from '../step-question';
import type { TaskSource } from '../task-source';
import { CallReader } from './read-calls';
import { type TaskWaits, readTaskWaits } from './task-waits';

type WaitingTask = Pick<TaskWaits, 'id' | 'cadre' | 'state'>;

interface Original {
  readonly id: string;
  readonly calls: CallReader;
}

interface ListedEffect {
  readonly effect: TaskEffect;
  readonly calls: CallReader;
  readonly originalTask?: string;
}

/** A card shows this many of the latest calls, and as many earlier calls of the tool that waits. */
const CALLS_SHOWN = 5;
/** The fork of a fork may repeat a call of each earlier task. */
const ORIGINALS_MAXIMUM = 5;
const READS_AT_ONCE = 8;

/** Returns the cards of a task's open questions. `step`: default all steps. */
export function readCards(source: TaskSource, task: TaskWaits, step?: string): Promise<QuestionCard[]> {
  const open = task.open.filter(({ question }) => question.step === (step ?? question.step));
  const reader = new CardReader(source, task);
  return mapConcurrently(open, READS_AT_ONCE, ({ question, since }) => reader.read(question, since));
}

/** The cards of one task share their reads. A store that fails makes a card incomplete, which the card says. */
export class CardReader {
  private readonly calls: CallReader;
  private originals: Promise<Original[]> | undefined;
  private thread: ReturnType<typeof readThreadOfTask> | undefined;

  constructor(
    private readonly source: TaskSource,
    private readonly task: WaitingTask,
  ) {
    this.calls = new CallReader(task.state, source.artifacts);
  }

  /** `loadSubject` returns the input of an approval, or the `about` of a question. Pass it if the wait may have ended. */
  async read(
    wait: Wait,
    since: number,
    loadSubject = (): Promise<unknown> => this.loadSubject(wait),
  ): Promise<QuestionCard> {
    const { id, state, cadre } = this.task;
    const agent = wait.kind === 'blocksQueue' ? '' : findAgentInQuestion(state, wait);
    const { hasFailed: _failed, ...call } = await this.calls.loadStep(wait.step, agent);
    const originals = await (this.originals ??= this.readOriginals(id, ORIGINALS_MAXIMUM));
    const subject = await this.readSubject(wait, call, loadSubject).catch((error: unknown) => {
      const { type, message } = failureInfo(error);
      return { unreadable: `${type}: ${message}` };
    });
    const tool = wait.kind === 'question' ? valueAt(subject, ['about', 'tool']) : call.name;
    const [thread, earlier] = await Promise.all([
      (this.thread ??= readThreadOfTask(this.source, cadre, id)).catch(() => undefined),
      this.readEarlier(wait.step, tool, originals).catch(() => undefined),
    ]);
    const others = omitUndefined({ original: originals[0]?.id, owner: thread?.owner, earlier });
    return describeQuestion({ task: id, state, wait, since, call, ...subject, ...others });
  }

  private async readSubject(
    wait: Wait,
    call: LoadedCall,
    loadSubject: () => Promise<unknown>,
  ): Promise<Partial<Pick<WaitFacts, 'call' | 'about' | 'changedCalls'>>> {
    if (wait.kind === 'blocksQueue') return {};
    if (wait.kind === 'parked') return { changedCalls: await this.readChangedCalls(wait) };
    const subject = await loadSubject();
    if (wait.kind === 'question') return { about: subject };
    const isTool = isToolAgentName(findAgentInQuestion(this.task.state, wait));
    return { call: { ...call, input: isTool ? valueAt(subject, ['input']) : subject } };
  }

  private async loadSubject({ step }: Wait): Promise<unknown> {
    const asked = await questionOf(this.task, step, this.source.artifacts);
    return asked.kind === 'approval' ? asked.input : asked.about;
  }

  private async readChangedCalls(
    wait: Wait & { kind: 'parked' },
  ): Promise<NonNullable<WaitFacts['changedCalls']>> {
    if (!wait.answers.includes('accept')) return [];
    const calls = await readChangedCalls(this.task.state, this.source.artifacts);
    const own = calls.filter(({ caller }) => caller === wait.step);
    return mapConcurrently(own, READS_AT_ONCE, async (call) => {
      const { result } = await this.calls.loadStep(call.step);
      return { ...call, ...omitUndefined({ result }) };
    });
  }

  /** Returns the tasks that `id` was forked from, the nearest first. One that has expired has no calls. */
  private async readOriginals(id: string, left: number): Promise<Original[]> {
    const parent = /^(.+)\.fork-[1-9][0-9]*$/.exec(originalId(id))?.[1];
    if (parent === undefined || left === 0) return [];
    const { temporal, artifacts } = this.source;
    // The undo of a completed task runs as its resume.
    const found =
      (await readTaskWaits(temporal, resumeId(parent))) ?? (await readTaskWaits(temporal, parent));
    // A task of another tenant may have taken the id.
    const isSame = found?.cadre === this.task.cadre && found.state.tenant === this.task.state.tenant;
    const calls = new CallReader(isSame ? found.state : INITIAL_TASK_STATE, artifacts);
    return [{ id: parent, calls }, ...(await this.readOriginals(parent, left - 1))];
  }

  private async readEarlier(
    step: string,
    tool: unknown,
    originals: readonly Original[],
  ): Promise<NonNullable<WaitFacts['earlier']>> {
    const all: ListedEffect[] = [];
    const chain = [{ id: undefined, calls: this.calls }, ...originals];
    for (const [index, { id, calls }] of chain.entries()) {
      const fork = chain[index - 1]?.calls.state;
      const effects = await calls.listEffects(fork === undefined ? step : undefined);
      // The fork lists the steps that it has kept.
      const own = effects.filter((one) => !(fork && one.kind === 'step' && isKeptByFork(fork, one.step)));
      all.unshift(...own.map((effect) => ({ effect, calls, ...omitUndefined({ originalTask: id }) })));
    }
    const isOfTool = ({ effect }: ListedEffect): boolean =>
      typeof tool === 'string' && kebabCase(shortAgentName(effect.name)) === kebabCase(tool);
    const chosen = new Set([...all.slice(-CALLS_SHOWN), ...all.filter(isOfTool).slice(-CALLS_SHOWN)]);
    const shown = all.filter((one) => chosen.has(one));
    const effects = await mapConcurrently(shown, READS_AT_ONCE, async ({ effect, calls, ...origin }) => ({
      ...(await calls.loadEffect(effect)),
      ...origin,
    }));
    return { effects, omitted: all.length - shown.length };
  }
}
