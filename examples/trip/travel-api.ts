/** Client of the booking service that demo.js starts. */
import { ApplicationFailure } from 'cadre';

/** Returns the confirmation. The service makes one booking per key. */
export function book(what: string, city: string, key: string): Promise<string> {
  return request('PUT', key, JSON.stringify({ what, city }));
}

/** Also succeeds if there is no booking with this key. */
export async function cancel(key: string): Promise<void> {
  await request('DELETE', key);
}

async function request(method: string, key: string, body?: string): Promise<string> {
  const url = `${process.env['TRAVEL_API']}/bookings/${encodeURIComponent(key)}`;
  const response = await fetch(url, { method, body: body ?? null });
  const text = await response.text();
  if (response.status === 409) throw ApplicationFailure.nonRetryable(text, 'SoldOut');
  if (!response.ok) throw new Error(`The booking service answered ${response.status}: ${text}`);
  return text;
}
