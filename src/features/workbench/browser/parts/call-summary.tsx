import type { JSX } from 'preact';
import { isRefusalMessage } from '../../../../core/delegation/classify-call';
import { UNFINISHED_TOOL } from '../../../../core/thread/message';
import { ANSWER_STEP } from '../../../../core/thread/turn';
import { call } from '../data/call';
import { usePolled } from '../data/use-polled';

interface CallSummaryProps {
  /** The task of the turn. Undefined for an imported message. */
  readonly turn: string | undefined;
  readonly tool: string;
  readonly error: string | undefined;
}

/** Says what became of a call that has ended, in the same words in a chat and in a thread. */
export function CallSummary({ turn, tool, error }: CallSummaryProps): JSX.Element {
  if (error === UNFINISHED_TOOL) return <UnfinishedCall turn={turn} tool={tool} />;
  const isRefused = error !== undefined && isRefusalMessage(error);
  return (
    <>
      {isRefused ? 'Refused' : 'Called'} <code>{tool}</code>
      {error !== undefined && !isRefused && <span class="problem">{error}</span>}
    </>
  );
}

/** Only the records of the turn show whether the tool has begun. Without them, it may have. */
function UnfinishedCall({ turn, tool }: Omit<CallSummaryProps, 'error'>): JSX.Element {
  const { value: calls, error } = usePolled(
    async () => (turn === undefined ? [] : call('calls', { id: turn, step: ANSWER_STEP })),
    turn ?? '',
  );
  const tries = calls?.filter(({ kind, name }) => kind === 'tool' && name === tool) ?? [];
  const hasNotRun = tries.length > 0 && tries.every(({ notRun }) => notRun);
  return (
    <>
      Stopped <code>{tool}</code>{' '}
      {(calls ?? error) && (
        <span class={hasNotRun ? 'faint' : 'warning'}>{hasNotRun ? '(not run)' : '(may have run)'}</span>
      )}
    </>
  );
}
