// Replaces a carrier's API. Like a real one, it ignores a repeated request with the same idempotency key.
import { appendFile, readFile } from 'node:fs/promises';

const FILE = process.env.BOOKINGS_FILE ?? 'bookings.log';

const readLog = (): Promise<string> => readFile(FILE, { encoding: 'utf8', flag: 'a+' });

export async function bookDelivery(day: string, key: string): Promise<{ booked: string }> {
  const line = `booked ${day} ${key}\n`;
  if (!(await readLog()).includes(line)) await appendFile(FILE, line);
  return { booked: day };
}

/** Does nothing if the booking was never made, or is already cancelled. */
export async function cancelDelivery(day: string, key: string): Promise<void> {
  const log = await readLog();
  const line = `cancelled ${day} ${key}\n`;
  if (log.includes(`booked ${day} ${key}\n`) && !log.includes(line)) await appendFile(FILE, line);
}
