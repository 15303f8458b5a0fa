/** Prints a turn while it runs, and lets the person answer its questions. */
import { TaskFailedError } from '../../../client/task/task-failed-error';
import type { TaskHandle } from '../../../assembly/task-handle';
import { isCadreError } from '../../../core/errors/failures';
import { LEFT_THREAD_MEMO } from '../../../core/naming/names';
import { orAborted } from '../../../core/time/or-aborted';
import type { QuestionPart } from '../../../core/streams/part';
import { matchingOption } from '../../../core/task/approval';
import type { CadreClient } from '../../../assembly/cadre-client';
import { formatAnswerCommand, writeCard } from '../../../cli-kit/task/write-card';
import { EXIT } from '../../../cli-kit/exit';
import type { Output } from '../../../cli-kit/output';
import { type Advise, reportError } from '../../../cli-kit/report-error';
import { readStopReason, toEndingFields } from '../../../core/thread/stop-reason';
import { WAIT_REASONS, type WaitReason } from '../../../core/thread/wait-reason';
import { pause } from '../../../util/waiting';
import type { TurnHandle } from '../client/turn-handle';
import { RECENT_MESSAGES } from './chat-notices';
import type { Thread } from '../client/thread';
import type { Keyboard } from './keyboard';
import { TurnLines } from './turn-lines';
import { writeFirstWarnings } from '../../../cli-kit/task/write-warnings';

/** Interval in ms between two checks of why the turn waits. */
const WAIT_INTERVAL = 3000;

/** Returns an exit code. `EXIT.interrupted`: the turn continues without this command. */
export async function followTurn(
  client: CadreClient,
  thread: Pick<Thread, 'messages' | 'handleOf'>,
  turn: TaskHandle<unknown>,
  keyboard: Keyboard,
  output: Output,
  signal: AbortSignal,
  advise: Advise,
): Promise<number> {
  const lines = new TurnLines(output);
  let isStopped = false;
  const cancel = (): void => {
    isStopped = true;
    // A second Ctrl-C ends the chat, also if the undo takes long.
    keyboard.onInterrupt = () => process.kill(process.pid, 'SIGINT');
    turn.cancel().catch((error: unknown) => reportError(error, output));
  };
  const ended = new AbortController();
  void watchWaits(thread.handleOf(turn.id), ended.signal, (waitsFor) => {
    output.value({ turn: turn.id, waitsFor });
    if (waitsFor !== null) lines.note(`${WAIT_REASONS[waitsFor]}.`);
  });
  try {
    keyboard.onInterrupt = cancel;
    for await (const part of turn.parts({ signal })) {
      output.value({ turn: turn.id, ...part });
      lines.write(part);
      if (part.type !== 'question') continue;
      keyboard.onInterrupt = undefined;
      if (!(await answer(client, turn.id, part, keyboard, output))) return EXIT.interrupted;
      keyboard.onInterrupt = cancel;
    }
    if (isStopped && (await leavesThreadEarly(turn, signal))) {
      lines.endLine();
      return await reportOpenUndo(turn, output);
    }
    const result = await orAborted(turn.result(), signal);
    const messages = await thread.messages({ limit: RECENT_MESSAGES });
    const message = messages.findLast(({ id }) => id === turn.id);
    const reason = readStopReason(message);
    const last = message?.unfinished && message.parts.at(-1);
    const { warnings } = await turn.describe();
    lines.end(result, reason, last?.type === 'text' ? last.text : undefined);
    if (warnings !== undefined) {
      writeFirstWarnings(turn.id, warnings, output);
      output.line();
    }
    output.value({
      turn: turn.id,
      status: 'completed',
      answer: result,
      ...toEndingFields(reason),
      unfinished: message?.unfinished,
      warnings,
    });
    return EXIT.done;
  } catch (error) {
    lines.endLine();
    if (signal.aborted) return EXIT.interrupted;
    if (!(error instanceof TaskFailedError)) throw error;
    if (error.type !== 'Cancelled') {
      const code = reportError(error, output, { turn: turn.id, task: turn.id, status: 'failed' }, advise);
      output.line();
      return code;
    }
    output.line('Stopped.\n');
    output.value({ turn: turn.id, status: 'cancelled' });
    return EXIT.done;
  } finally {
    ended.abort();
    keyboard.onInterrupt = undefined;
  }
}

/** Waits until the task ends, or the thread continues without it because its undo needs a person or takes long. */
async function leavesThreadEarly(turn: TaskHandle<unknown>, signal: AbortSignal): Promise<boolean> {
  for await (const fact of turn.log.facts({ follow: true, signal }))
    if (fact.kind === 'memoUpserted' && fact.memo[LEFT_THREAD_MEMO]) return true;
  return false;
}

/** Returns the exit code. A turn that had failed before it was stopped stays failed. */
async function reportOpenUndo(turn: TaskHandle<unknown>, output: Output): Promise<number> {
  const { state } = await turn.describe();
  const hasFailed = state.cancellation !== 'requested';
  const outcome = hasFailed ? 'The turn failed, and' : 'Stopped, but';
  output.line(`${outcome} a call is not undone yet. Run \`cadre show ${turn.id}\` to see why.\n`);
  output.value({ turn: turn.id, status: hasFailed ? 'failed' : 'cancelled', undo: 'running' });
  return hasFailed ? EXIT.failed : EXIT.done;
}

async function watchWaits(
  turn: TurnHandle<unknown>,
  signal: AbortSignal,
  onChange: (reason: WaitReason | null) => void,
): Promise<void> {
  let shown: WaitReason | null = null;
  for (;;) {
    await pause(WAIT_INTERVAL, signal);
    if (signal.aborted) return;
    // The reader of the parts reports an outage.
    const reason = await turn.readWait().catch(() => undefined);
    if (reason === undefined || reason === shown || signal.aborted) continue;
    shown = reason;
    onChange(reason);
  }
}

/** Returns false if the input ends before the question has an answer. */
async function answer(
  client: CadreClient,
  turn: string,
  { step, hash }: QuestionPart,
  keyboard: Keyboard,
  output: Output,
): Promise<boolean> {
  try {
    const card = (await client.cards(turn)).find((one) => one.step === step && one.hash === hash);
    if (card === undefined) return true;
    writeCard(card, output);
    const options = card.answers?.map((one) => one.answer);
    if (card.from !== undefined || options?.length === 0) {
      output.line(`  → ${formatAnswerCommand(card)}`);
      return true;
    }
    for (;;) {
      const typed = await keyboard.read(options === undefined ? '? ' : `${options.join(' / ')}? `);
      if (typed === undefined) return false;
      const chosen = matchingOption(typed, options);
      if (options?.some((one) => one === chosen) === false) continue;
      await client.answer(card, chosen);
      return true;
    }
  } catch (error) {
    // Another person has answered, or the question has expired.
    if (isCadreError(error) && error.type === 'NotAsked') return true;
    throw error;
  }
}
