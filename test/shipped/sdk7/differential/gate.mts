// Holds all models and tools in the middle of their conversations. It is a file, because the worker is another process.
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

const FILE = 'gate-is-open';

export const openGate = (): void => writeFileSync(FILE, '');
export const closeGate = (): void => rmSync(FILE, { force: true });

export async function passGate(): Promise<void> {
  while (!existsSync(FILE)) await delay(50);
}
