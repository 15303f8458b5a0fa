import type { JSX } from 'preact';
import type { ThreadSummary } from '../../api';
import { Badge, type Tone } from './tone';

const STATES = {
  queued: { tone: 'idle', text: 'queued' },
  running: { tone: 'busy', text: 'answering' },
  waiting: { tone: 'asks', text: 'waits for you' },
  answered: { tone: 'done', text: 'answered' },
  stopped: { tone: 'stopped', text: 'stopped' },
  failed: { tone: 'bad', text: 'last turn failed' },
} as const satisfies Record<ThreadSummary['state'], { tone: Tone; text: string }>;

export function ThreadBadge({ state }: Pick<ThreadSummary, 'state'>): JSX.Element {
  return <Badge {...STATES[state]} />;
}
