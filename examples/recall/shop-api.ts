/** A client of the shop's services. A repeated request with the same key changes nothing. */
import { ApplicationFailure } from 'cadre';

type Kind = 'refunds' | 'vouchers' | 'mails';

async function send(path: string, request: RequestInit): Promise<unknown> {
  const response = await fetch(`${process.env['SHOP_API']}/${path}`, request);
  if (response.ok) return response.json();
  const message = `${response.status}: ${await response.text()}`;
  // Cadre retries other errors, such as a 503. A refusal needs a person, so further attempts would only take time.
  throw response.status === 403 ? ApplicationFailure.nonRetryable(message) : new Error(message);
}

export function read(path: string): Promise<unknown> {
  return send(path, { method: 'GET' });
}

export function create(kind: Kind, key: string, entry: object): Promise<unknown> {
  return send(`${kind}/${encodeURIComponent(key)}`, { method: 'PUT', body: JSON.stringify(entry) });
}

export async function remove(kind: Kind, key: string): Promise<void> {
  await send(`${kind}/${encodeURIComponent(key)}`, { method: 'DELETE' });
}
