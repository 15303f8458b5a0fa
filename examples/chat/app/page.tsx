import type { ReactNode } from 'react';
import { accessOf, chat } from '../lib/chat';
import { USERS, signIn, signedInUser } from '../lib/session';
import { Conversation } from './conversation';

export default async function Page(): Promise<ReactNode> {
  const user = await signedInUser();
  const access = user === undefined ? undefined : accessOf(user);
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
      {access === undefined ? (
        <p className="empty">Choose a user to start.</p>
      ) : (
        <Conversation key={access.thread} id={access.thread} history={await chat.messages(access)} />
      )}
    </main>
  );
}
