import type { ReactNode } from 'react';
import { STAFF } from '../../lib/session';

export default async function Page({ searchParams }: PageProps<'/staff'>): Promise<ReactNode> {
  const query = new URLSearchParams((await searchParams) as Record<string, string>);
  return (
    <main>
      <header>
        <h1>Staff inbox</h1>
        <form method="post" action={`/staff/sign-in?${query}`}>
          Sign in as
          {STAFF.map((name) => (
            <button key={name} name="staff" value={name}>
              {name}
            </button>
          ))}
        </form>
      </header>
    </main>
  );
}
