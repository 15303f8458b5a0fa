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

export const STAFF = ['sam'];

/** Staff have their own cookie, so that one browser can be a customer too. */
export async function signedInStaff(): Promise<string | undefined> {
  const name = (await cookies()).get('staff')?.value;
  return STAFF.find((one) => one === name);
}

export async function signInStaff(form: FormData): Promise<void> {
  const name = form.get('staff');
  if (typeof name === 'string') (await cookies()).set('staff', name, { httpOnly: true, sameSite: 'lax' });
}
