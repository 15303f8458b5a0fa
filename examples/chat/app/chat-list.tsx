'use client';
import { useRouter } from 'next/navigation';
import { type ReactNode, useTransition } from 'react';
import type { ListedChat } from '../lib/chat';

export function ChatList({
  chats,
  hasMore,
  current,
}: {
  chats: ListedChat[];
  hasMore: boolean;
  current: string;
}): ReactNode {
  const last = chats.at(-1);
  return (
    <nav aria-label="Chats">
      <a className="new" href="/">
        New chat
      </a>
      <ul>
        {chats.map((chat) => (
          <Item key={chat.id} chat={chat} isCurrent={chat.id === current} />
        ))}
      </ul>
      {hasMore && last && <a href={`/?chat=${current}&after=${last.id}&at=${last.activeAt}`}>Older chats</a>}
    </nav>
  );
}

function Item({ chat: { id, title }, isCurrent }: { chat: ListedChat; isCurrent: boolean }): ReactNode {
  const router = useRouter();
  const [isDeleting, startTransition] = useTransition();

  const remove = async (): Promise<void> => {
    const response = await fetch(`/api/chats/${id}`, { method: 'DELETE' }).catch(() => undefined);
    if (!response?.ok) alert('The chat could not be deleted. Try again later.');
    else if (isCurrent) location.replace('/');
    else router.refresh();
  };

  return (
    <li>
      <a href={`/?chat=${id}`} aria-current={isCurrent && 'page'}>
        {title}
      </a>
      <button
        className="quiet"
        disabled={isDeleting}
        onClick={() => confirm('Delete this chat? This cannot be undone.') && startTransition(remove)}
      >
        {isDeleting ? 'Deleting…' : 'Delete'}
      </button>
    </li>
  );
}
