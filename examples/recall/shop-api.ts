/** A client of the shop's payment service. A repeated request with the same key changes nothing. */
async function send(key: string, request: RequestInit): Promise<string> {
  const response = await fetch(`${process.env['SHOP_API']}/${encodeURIComponent(key)}`, request);
  if (!response.ok) throw new Error(`The payment service answered with status ${response.status}`);
  return response.text();
}

export function payBack(refund: { order: number; dollars: number }, key: string): Promise<string> {
  return send(key, { method: 'PUT', body: JSON.stringify(refund) });
}

export async function reverse(key: string): Promise<void> {
  await send(key, { method: 'DELETE' });
}
