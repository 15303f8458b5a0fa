// Replaces your authentication. Anyone can sign in as any user, so do not deploy this file.
import { cookies } from 'next/headers';

export const USERS = ['ada', 'bob'];

export async function signedInUser(): Promise<string | undefined> {
  const name = (await cookies()).get('user')?.value;
  return USERS.find((user) => user === name);
}

export async function signIn(form: FormData): Promise<void> {
  'use server';
  const user = form.get('user');
  if (typeof user === 'string') (await cookies()).set('user', user, { httpOnly: true, sameSite: 'lax' });
}
