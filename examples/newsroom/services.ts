// services.ts
import { existsSync, rmSync } from 'node:fs';
import { ApplicationFailure } from 'cadre';

const documents = new Map<string, string>();

export const services = {
  async web(query: string) {
    if (existsSync('outage')) throw Object.assign(new Error('The search is down'), { status: 503 });
    if (query.includes('1890')) throw ApplicationFailure.nonRetryable('The web has nothing that old');
    return `${query} (web)`;
  },
  archive: async (query: string) => `${query} (archive)`,
  save(key: string, text: string) {
    documents.set(key, text);
    return text;
  },
  publish(key: string, text: string): string {
    if (text.includes('secret')) throw ApplicationFailure.nonRetryable('The report is confidential');
    return services.save(key, text);
  },
  remove(key: string) {
    documents.delete(key);
  },
  async crashOnRequest() {
    if (!existsSync('crash')) return;
    rmSync('crash');
    process.kill(process.pid, 'SIGKILL');
  },
};
