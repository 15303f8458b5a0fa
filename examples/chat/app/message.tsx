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

export function Message({ message, respond }: { message: ChatMessage; respond: Respond }): ReactNode {
  const status = message.metadata?.status;
  return (
    <article className={message.role} data-status={status}>
      {message.parts.map((part, index) => {
        if (isStaticToolUIPart(part)) return <Tool key={index} part={part} respond={respond} />;
        if (part.type !== 'text' && part.type !== 'reasoning') return null;
        return (
          <p key={index} className={part.type}>
            {part.text}
          </p>
        );
      })}
      {status === 'cancelled' && <p className="reasoning">Stopped</p>}
      {status === 'failed' && <p className="reasoning">Failed</p>}
    </article>
  );
}

function Tool({ part, respond }: { part: ToolUIPart; respond: Respond }): ReactNode {
  return (
    <div className="tool" data-state={part.state}>
      <code>
        {getToolName(part)}({JSON.stringify(part.input)})
      </code>
      <span>{STATES[part.state]}</span>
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
