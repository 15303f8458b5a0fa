import Link from 'next/link';
import type { ReactNode } from 'react';

export const metadata = { title: 'Support', icons: 'data:,' };

export default function Layout({ children }: { children: ReactNode }) {
  return (
    <html lang="en">
      <body>
        <nav>
          <Link href="/chat/returns">Returns</Link> <Link href="/chat/billing">Billing</Link>
        </nav>
        {children}
      </body>
    </html>
  );
}
