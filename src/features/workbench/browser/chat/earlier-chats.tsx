import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { readChatAgent } from '../../chat-api';
import { call } from '../data/call';
import { chatPath } from '../data/route';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { localTime } from '../data/local-time';

interface EarlierChatsProps {
  readonly current: string;
  /** The list is read again when this changes. */
  readonly version: string | undefined;
}

export function EarlierChats({ current, version = '' }: EarlierChatsProps): JSX.Element {
  const { value, error } = usePolled(() => call('chats'), version);
  const kept = useRef(value);
  if (value !== undefined) kept.current = value;
  if (error !== undefined) return <Failure failure={error} />;
  if (kept.current?.length === 0) return <p class="hint">None yet.</p>;
  return (
    <ul class="earlier-chats">
      {kept.current?.map(({ id, title, activeAt }) => (
        <li key={id}>
          <Link to={chatPath(id)} current={id === current}>
            <span>{title || 'A message without text'}</span>
            <span class="hint">
              {readChatAgent(id)} · {localTime(activeAt, 'short')}
            </span>
          </Link>
        </li>
      ))}
    </ul>
  );
}
