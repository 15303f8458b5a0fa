import {
  type ChatAddToolApproveResponseFunction,
  type ToolUIPart,
  getToolName,
  isStaticToolUIPart,
} from 'ai';
import type { ChatMessage } from 'cadre/http';
import type { ReactNode } from 'react';

type Respond = ChatAddToolApproveResponseFunction;

const STATES: Record<ToolUIPart['state'], string> = {
  'input-streaming': 'Running',
  'input-available': 'Running',
  'approval-requested': 'Needs your approval',
  'approval-responded': 'Answered',
  'output-available': 'Done',
  'output-error': 'Failed',
  'output-denied': 'Denied',
};

export function Answer({ message, respond }: { message: ChatMessage; respond: Respond }): ReactNode {
  const { status, notice, undone = [] } = message.metadata ?? {};
  return (
    <article data-status={status}>
      {notice && (
        <p className="job-end">
          Background job {notice.name}: {notice.status}
        </p>
      )}
      {message.parts.map((part, index) => {
        if (isStaticToolUIPart(part))
          return (
            <Tool key={index} part={part} isUndone={undone.includes(part.toolCallId)} respond={respond} />
          );
        if (part.type !== 'text' && part.type !== 'reasoning') return null;
        return (
          <p key={index} className={part.type}>
            {part.text}
          </p>
        );
      })}
      {status === 'cancelled' && <p className="reasoning">Stopped</p>}
      {status === 'failed' && <p className="notice">The answer failed.</p>}
    </article>
  );
}

function Tool({
  part,
  isUndone,
  respond,
}: {
  part: ToolUIPart;
  isUndone: boolean;
  respond: Respond;
}): ReactNode {
  const isJob = part.type === 'tool-read-reviews' && part.state === 'output-available';
  const state = isJob ? 'Started' : STATES[part.state];
  const label = isUndone ? 'Undone' : state;
  return (
    <div className="tool" data-label={label}>
      <code>
        {getToolName(part)}({JSON.stringify(part.input)})
      </code>
      <span>{label}</span>
      {part.state === 'approval-requested' && (
        <div>
          <button className="primary" onClick={() => void respond({ id: part.approval.id, approved: true })}>
            Approve
          </button>
          <button onClick={() => void respond({ id: part.approval.id, approved: false })}>Deny</button>
        </div>
      )}
    </div>
  );
}
