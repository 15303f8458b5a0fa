import 'server-only';
import { cookies } from 'next/headers';

/** A fake session lookup. */
export async function signedIn(): Promise<string | undefined> {
  return (await cookies()).get('user')?.value ?? 'ada';
}
