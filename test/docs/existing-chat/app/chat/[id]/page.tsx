import { notFound } from 'next/navigation';
import { Support } from '@/app/support';
import { loadChat } from '@/lib/db';
import { signedIn } from '@/lib/session';

export default async function Page({ params }: { params: Promise<{ id: string }> }) {
  const { id } = await params;
  const user = (await signedIn()) ?? notFound();
  const history = await loadChat(`${user}/${id}`);
  return <Support id={id} history={history} />;
}
