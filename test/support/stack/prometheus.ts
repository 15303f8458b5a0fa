import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { freePort } from '../../../examples/fleet/s3-server';
import { until } from '../cli';
import type { TemporaryFolder } from '../temporary-folder';
import { installPrometheus } from './install';
import { ServerProcess } from './server-process';

export type Labels = Readonly<Record<string, string>>;

/** A Prometheus server on 127.0.0.1 that scrapes a changing set of ports. */
export class Prometheus {
  private constructor(
    private readonly server: ServerProcess,
    private readonly address: string,
    private readonly folder: TemporaryFolder,
  ) {}

  static async start(folder: TemporaryFolder): Promise<Prometheus> {
    const { prometheus } = await installPrometheus();
    const job = { job_name: 'cadre', file_sd_configs: [{ files: [folder.write('targets.json', '[]')] }] };
    const config = stringify({ global: { scrape_interval: '3s' }, scrape_configs: [job] });
    const address = `127.0.0.1:${await freePort()}`;
    const server = new ServerProcess(prometheus, [
      `--config.file=${folder.write('prometheus.yaml', config)}`,
      `--storage.tsdb.path=${join(folder.path, 'prometheus')}`,
      `--web.listen-address=${address}`,
    ]);
    const started = new Prometheus(server, address, folder);
    await server.waitUntil(() => started.query('up'));
    return started;
  }

  /** Replaces the ports to scrape. */
  scrape(ports: readonly number[]): void {
    const targets = JSON.stringify([{ targets: ports.map((port) => `127.0.0.1:${port}`) }]);
    renameSync(this.folder.write('targets.draft', targets), join(this.folder.path, 'targets.json'));
  }

  /** Waits until each port was scraped successfully after this call. */
  async scraped(ports: readonly number[]): Promise<void> {
    const now = Date.now() / 1000;
    for (const port of ports) {
      const up = `up{instance="127.0.0.1:${port}"}`;
      await until(async () => (await this.query(`timestamp(${up}) > ${now} and ${up} == 1`)).length > 0);
    }
  }

  /** Returns the labels of the series that a PromQL expression selects now. */
  async query(query: string): Promise<Labels[]> {
    const { result } = await this.get<{ result: { metric: Labels }[] }>('query', { query });
    return result.map(({ metric }) => metric);
  }

  /** Returns the labels of all series that were ever scraped. */
  series(): Promise<Labels[]> {
    return this.get('series', { 'match[]': '{job="cadre"}' });
  }

  close(): Promise<void> {
    return this.server.stop();
  }

  private async get<Data>(path: string, parameters: Record<string, string>): Promise<Data> {
    const search = new URLSearchParams(parameters).toString();
    const response = await fetch(`http://${this.address}/api/v1/${path}?${search}`);
    if (!response.ok) throw new Error(`Prometheus answered ${response.status}: ${await response.text()}`);
    return ((await response.json()) as { data: Data }).data;
  }
}
