/** Adds an ended turn to the transcript. */
import { log } from '@temporalio/activity';
import { jsonBytes } from '../../../core/values/json';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { knownUsage } from '../../../client/task/task-cost';
import { describeTask } from '../../../client/task/task-description';
import { usageByAgent } from '../../../core/budget/cost';
import { isCadreError } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import {
  type TaskState,
  INITIAL_TASK_STATE,
  isOpen,
  pivotPassed,
  stepState,
} from '../../../core/event-log/state';
import type { EndedTurn, History, ThreadState } from '../../../core/thread/records';
import { readOutcome, shortenOutcome } from '../../../core/thread/entry-outcome';
import type { ThreadMessage } from '../../../core/thread/message';
import { findStepStarts } from '../../../core/thread/step-starts';
import { userMessage } from '../../../core/thread/user-message';
import { addUsage } from '../../../core/budget/usage';
import { type ArtifactStore, FileArtifactStore } from '../../../storage/artifact-store';
import { isPostgresStore } from '../../../storage/postgres/postgres-artifact-store';
import { appendExchange } from '../../../storage/thread/history-blocks';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { hasStepsToUndo } from '../../undo/client/task-undo';
import type { TurnDependencies } from './dependencies';
import { type EndedTask, type Speaker, type TurnReport, readSpeakers, reportAnswer } from './turn-report';
import { endUnanswered } from './notice-turns';
import { listUnansweredWrites } from './replaced-writes';
import { startTurnHook } from './start-turn-hook';
import { WITHDRAWN } from '../../../core/thread/turn-task';
import { reportFailure, reportLoss } from './failure-report';
import { ANSWER_STEP } from '../../../core/thread/turn';
import { keepsWork } from '../../../core/thread/dismissal';
import { reportDismissal } from './dismissal-report';
import { addHistories } from './delegate-histories';
import { ConversationNotes } from './conversation-notes';
import { listResultWarnings } from '../../../core/task/result-warnings';

const SHOWN_MAXIMUM_BYTES = 32 * 1024 * 1024;

/**
 * `known`: the final state of its task. Default: the history decides. Returns the thread and its number of entries, or
 * undefined if the store does not have the turn's start.
 */
export async function endTurn(
  turn: string,
  dependencies: TurnDependencies,
  known?: TaskState,
): Promise<{ readonly key: string; readonly ended: number } | undefined> {
  const { artifacts } = dependencies;
  const records = new TurnRecords(artifacts, turn);
  const final = known ?? (await readFinalState(turn, dependencies));
  const [start, sent, summarised, said, speakers, { state: task }] = await Promise.all([
    records.start.read(),
    records.message.read(),
    records.summarised.read(),
    records.said.close(),
    readSpeakers(final, records),
    knownUsage({ state: final }, artifacts),
  ]);
  const startHook = (key: string, entry: EndedTurn): Promise<void> =>
    startTurnHook(key, entry, task, dependencies);
  if (start?.kind === 'withdrawn' && sent?.notice && known?.plan === undefined)
    return endUnanswered(
      artifacts,
      turn,
      { ...sent, notice: sent.notice },
      start.refusal ?? WITHDRAWN,
      startHook,
    );
  if (start?.kind !== 'started' || sent === undefined) {
    log.warn(
      `The start of ${turn} is not in this worker's artifact store. The store was restored from a backup, or the workers use different stores`,
    );
    return undefined;
  }
  const ended = { turn, start, sent, said, task };
  const report = await reportTurn(ended, speakers, dependencies).catch((error: unknown) => {
    if (isCadreError(error) && error.type === 'ArtifactMissing')
      return reportLoss(ended, error, dependencies);
    throw error;
  });
  const transcript = new Transcript(artifacts, start.key);
  const [shown, unanswered, appended] = await Promise.all([
    storeShownParts(records, report),
    listUnansweredWrites(start, task, dependencies).catch(ignoreLostRecords),
    appendExchange(
      artifacts,
      start.key,
      (start.isRecovered ? undefined : summarised) ?? start.state.history,
      report.exchange,
    ),
  ]);
  const ui = {
    usage: addUsage(...usageByAgent(task).values()),
    at: Date.now(),
    ...omitUndefined({ context: start.task.context, warnings: listResultWarnings(task) }),
    ...shown,
  };
  const { notice } = sent;
  const messages = [
    ...(notice ? said : [sent, ...said]).map((one) => userMessage(turn, one)),
    { ...report.answer, id: sent.answerId ?? turn, ui, ...omitUndefined({ notice }) },
  ];
  let { state: before, after, keptNotices } = start;
  let history = appended;
  for (;;) {
    const notes = new ConversationNotes(artifacts, start.key, before);
    await notes.addEnded(task, keepsWork(report.outcome));
    // The user has not written since the turn before a notice.
    const unansweredWrites = [...new Set([...((notice && before.unansweredWrites) ?? []), ...unanswered])];
    const state = {
      ...nextState(turn, before, history, task, report),
      ...omitUndefined({ conversationNotes: notes.toField() }),
      ...(unansweredWrites.length > 0 && { unansweredWrites }),
    };
    const { failedUntrusted: untrusted } = report;
    // Only an entry in its usual place can be found from the turn's records.
    const outcome = before === start.state ? shortenOutcome(report.outcome, report.answer) : report.outcome;
    const entry = await transcript.entry(state.ended).write({
      turn,
      messages,
      outcome,
      state,
      at: Date.now(),
      ...omitUndefined({ after, keptNotices, untrusted, isUndoable: isUndoable(task) || undefined }),
    });
    if (entry.turn === turn) {
      await startHook(start.key, entry);
      await Promise.all([records.end.write(readOutcome(entry)), removeReplies(artifacts, records, speakers)]);
      return { key: start.key, ended: state.ended };
    }
    // The workflow `cadreThread` was terminated during this turn, and other turns have ended since.
    before = entry.state;
    after = undefined;
    keptNotices = undefined;
    history = await appendExchange(artifacts, start.key, before.history, report.exchange);
  }
}

/** A turn must end even if its records are missing or damaged. */
function ignoreLostRecords(error: unknown): [] {
  if (isCadreError(error) && (error.type === 'ArtifactMissing' || !error.retryable)) return [];
  throw error;
}

function isUndoable(task: TaskState): boolean {
  return task.phase.kind === 'completed' && hasStepsToUndo(task) && !pivotPassed(task);
}

function reportTurn(
  ended: EndedTask,
  speakers: readonly Speaker[],
  dependencies: TurnDependencies,
): Promise<TurnReport> {
  const step = stepState(ended.task, ANSWER_STEP);
  if (ended.task.phase.kind !== 'completed' || step.kind !== 'completed')
    return reportFailure(ended, dependencies);
  if (step.dismissed) return reportDismissal(ended, speakers, dependencies);
  return reportAnswer(ended, speakers, step.output, dependencies);
}

/** Returns the fields for the entry. Without any, the history shows only the texts and calls that the model has seen. */
async function storeShownParts(
  records: TurnRecords,
  { shown = [], answer }: TurnReport,
): Promise<Pick<NonNullable<ThreadMessage['ui']>, 'hasParts' | 'stepStarts'>> {
  if (shown.length === 0) return {};
  const stepStarts = findStepStarts(shown, answer.parts);
  if (stepStarts !== undefined) return { stepStarts };
  if (jsonBytes(shown) > SHOWN_MAXIMUM_BYTES) {
    log.warn(
      `The answer of ${answer.turn} has more than ${SHOWN_MAXIMUM_BYTES} bytes, so the history keeps only its texts and calls`,
    );
    return {};
  }
  await records.shown.write(shown);
  return { hasParts: true };
}

/**
 * Removes the copies of the messages that the entry and its block now have. A repeated end then finds no reply, but
 * its entry loses against the first one. Workers may lack the right to delete in a bucket or a custom store.
 */
async function removeReplies(
  artifacts: ArtifactStore,
  records: TurnRecords,
  speakers: readonly Speaker[],
): Promise<void> {
  if (!isPostgresStore(artifacts) && !(artifacts instanceof FileArtifactStore)) return;
  // `task.files()` reads the workspace from the reply.
  const copies = speakers.filter(({ reply }) => reply !== undefined && reply.workspace === undefined);
  await Promise.allSettled(copies.map(({ action, agent }) => records.removeReply(action, agent)));
}

async function readFinalState(turn: string, { temporal }: TurnDependencies): Promise<TaskState> {
  const described = await describeTask(temporal, turn).catch(unlessNotFound);
  if (described === undefined)
    return { ...INITIAL_TASK_STATE, phase: { kind: 'terminated', how: 'terminated' } };
  if (isOpen(described.state.phase)) throw new Error(`${turn} has not ended yet`);
  return described.state;
}

function nextState(
  turn: string,
  before: ThreadState,
  history: History,
  task: TaskState,
  report: TurnReport,
): ThreadState {
  const usage = new Map(Object.entries(before.usage));
  for (const [agent, rows] of usageByAgent(task)) usage.set(agent, addUsage(usage.get(agent) ?? [], rows));
  const { budget, beforeAccount, first, undosSeen, undoRequestsSeen, undoing } = before;
  const { handoff, overflowed, workspace: version } = report;
  const isChanged = version !== undefined && version.artifact !== before.workspace?.version.artifact;
  return {
    ended: before.ended + 1,
    history,
    usage: Object.fromEntries(usage),
    steps: before.steps + Object.values(task.steps).filter(({ kind }) => kind !== 'waiting').length,
    ...omitUndefined({
      untrusted: before.untrusted === true || (report.untrusted ?? before.untrusted),
      untrustedOrigin:
        before.untrusted === 'receipts' && report.untrusted === true
          ? report.untrustedOrigin
          : (before.untrustedOrigin ?? report.untrustedOrigin),
      handoff,
      workspace: isChanged ? { version, turn } : before.workspace,
      delegates: keepsWork(report.outcome) ? addHistories(before, turn, task) : before.delegates,
      overflowed,
      refused: report.isRefused ? (before.refused ?? 0) + 1 : undefined,
      refusedReplaced: report.isRefused ? before.refusedReplaced : undefined,
      first,
      undosSeen,
      undoRequestsSeen,
      undoing,
      budget,
      beforeAccount,
    }),
  };
}
