import { redirect } from 'next/navigation';
import type { ReactNode } from 'react';
import { authorize, chat, listChats } from '../lib/chat';
import { USERS, signIn, signedInUser } from '../lib/session';
import { ChatList } from './chat-list';
import { Conversation } from './conversation';

export default async function Page({ searchParams }: PageProps<'/'>): Promise<ReactNode> {
  const { chat: id } = await searchParams;
  // A new chat is only an id until its first message.
  if (typeof id !== 'string') redirect(`/?chat=${crypto.randomUUID()}`);
  const user = await signedInUser();
  const access = await authorize(id);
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
        </form>
      </header>
      {user !== undefined && <ChatList chats={await listChats(user)} current={id} />}
      {access === undefined ? (
        <p className="empty">{user === undefined ? 'Choose a user to start.' : 'There is no such chat.'}</p>
      ) : (
        <Conversation key={access.thread} id={id} history={await chat.messages(access)} />
      )}
    </main>
  );
}
