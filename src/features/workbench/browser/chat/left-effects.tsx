/** The effects that stay after a turn was stopped or replaced, or has failed. */
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { LeftEffects } from '../../chat-api';
import { call } from '../data/call';
import { taskPath } from '../data/route';
import { usePolled } from '../data/use-polled';
import { Link } from '../parts/link';
import type { Chat } from './open-chat';

const INTERVAL = 2000;

/** Follows the effects while an undo may change them. An idle chat then also gets the marks of its undone calls. */
export function useLeftEffects(chat: Chat, isBusy: boolean): readonly LeftEffects[] {
  const { id, lastMessage: last } = chat;
  const { value } = usePolled<readonly LeftEffects[]>(
    async () => (last === undefined ? [] : call('chatEffects', { id })),
    `${last?.id} ${last?.metadata?.status} ${isBusy}`,
    isBusy ? INTERVAL : chooseInterval,
  );
  const kept = useRef<readonly LeftEffects[]>([]);
  useEffect(() => {
    if (value === undefined) return;
    const wasUndoing = kept.current.some(({ isUndoing }) => isUndoing);
    if (wasUndoing && !isBusy && JSON.stringify(value) !== JSON.stringify(kept.current))
      void chat.resumeStream();
    kept.current = value;
  }, [value]);
  return value ?? kept.current;
}

function chooseInterval(effects: readonly LeftEffects[] | undefined): number | undefined {
  return effects === undefined || effects.some(({ isUndoing }) => isUndoing) ? INTERVAL : undefined;
}

export function StandingEffects({ effects }: { readonly effects: readonly LeftEffects[] }): JSX.Element {
  return (
    <>
      {effects
        .filter(({ standing }) => standing.length > 0)
        .map(({ turn, isReplaced, standing, isUndoing }) => (
          <div key={turn} class="standing-effects" role="note">
            <p class="warning">
              Effects of {isReplaced ? <Link to={taskPath(turn)}>a replaced answer</Link> : 'this answer'}{' '}
              that {isUndoing ? 'are not undone yet' : 'stay'}:
            </p>
            <ul>
              {standing.map((text, index) => (
                <li key={index}>
                  <code>{text}</code>
                </li>
              ))}
            </ul>
          </div>
        ))}
    </>
  );
}
