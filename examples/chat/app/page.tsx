import { redirect } from 'next/navigation';
import type { ReactNode } from 'react';
import { authorize, chat, listChats } from '../lib/chat';
import { USERS, signIn, signedInUser } from '../lib/session';
import { ChatList } from './chat-list';
import { Conversation } from './conversation';

export default async function Page({ searchParams }: PageProps<'/'>): Promise<ReactNode> {
  const { chat: id, after, at } = await searchParams;
  // A new chat is only an id until its first message.
  if (typeof id !== 'string') redirect(`/?chat=${crypto.randomUUID()}`);
  const user = await signedInUser();
  const access = await authorize(id);
  const last =
    typeof after === 'string' && Number.isSafeInteger(Number(at))
      ? { id: after, activeAt: Number(at) }
      : undefined;
  const [list, history = []] = await Promise.all([
    user === undefined ? undefined : listChats(user, last),
    access && chat.messages(access),
  ]);
  return (
    <main>
      <header>
        <h1>Shop support</h1>
        <form action={signIn}>
          {user === undefined ? 'Sign in as' : 'Signed in as'}
          {USERS.map((name) => (
            <button key={name} name="user" value={name} aria-pressed={name === user}>
              {name}
            </button>
          ))}
          <a href="/inbox">Staff inbox</a>
        </form>
      </header>
      {list && <ChatList {...list} current={id} />}
      {access === undefined ? (
        <p className="empty">{user === undefined ? 'Choose a user to start.' : 'There is no such chat.'}</p>
      ) : (
        <Conversation
          key={access.thread}
          id={id}
          history={history}
          isFirstInList={list?.chats[0]?.id === id}
        />
      )}
    </main>
  );
}
