import { notFound } from 'next/navigation';
import { Support } from '@/app/support';
import { findChat, loadMessages } from '@/lib/db';
import { signedIn } from '@/lib/session';

export default async function Page({ params }: { params: Promise<{ id: string }> }) {
  const { id } = await params;
  const user = (await signedIn()) ?? notFound();
  const row = await findChat(id);
  const isVisitor = row !== undefined && row.user !== user;
  if (isVisitor && !row.shared) notFound();
  const history = await loadMessages(id);
  return <Support id={id} history={history} isVisitor={isVisitor} />;
}
