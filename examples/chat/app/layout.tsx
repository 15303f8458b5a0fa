import type { Metadata } from 'next';
import type { ReactNode } from 'react';
// oxlint-disable-next-line import/no-unassigned-import -- Next.js loads style sheets by import.
import './style.css';

export const metadata: Metadata = { title: 'Shop support', icons: 'data:,' };

export default function Layout({ children }: { children: ReactNode }): ReactNode {
  return (
    <html lang="en">
      <body>{children}</body>
    </html>
  );
}
