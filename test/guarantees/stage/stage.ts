import type { CadreConfig } from '../../../src';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import { orAborted } from '../../../src/core/time/or-aborted';
import { hashJson } from '../../../src/util/hash-json';
import { LambdaEmulator } from '../../../src/testing/lambda/lambda-emulator';
import type { Cli } from '../../support/cli';
import { TemporaryFolder } from '../../support/temporary-folder';
import { PATHS, PATH_IDS, type PathId } from '../paths';
import type { Guarantee } from '../rows/guarantee';
import { type Backend, type StartBackend, startDevBackend } from './backend';
import { HOSTS, type Host, type HostKind, bundleWorkflows } from './hosts';
import { IsolatingCli, Sandboxes } from './sandboxes';
import { PATIENCE } from './service';
import { PRICE, Services } from './services';
import type { Stall } from './stalls';
import { Waves } from './waves';

/** False if the installed server cannot invoke functions. */
export const HAS_CONTROLLER = process.env['CADRE_TEST_CONTROLLER'] !== '0';

interface SharedHost extends Host {
  readonly client: CadreClient;
  readonly crashes: Waves;
  readonly freezes: Waves;
}

/** The server, the services and the hosts that all cells share. A host starts with its first cell. */
export class Stage {
  private readonly hosts = new Map<string, Promise<SharedHost>>();
  private readonly stalls = new Map<Stall, Waves>();
  private readonly clis = new Map<string, Cli>();
  private readonly environment: Readonly<Record<string, string>>;
  private cells = 0;
  private bundle: Promise<string> | undefined;

  private constructor(
    private readonly folder: TemporaryFolder,
    private readonly services: Services,
    private readonly emulator: LambdaEmulator,
    private readonly backend: Backend,
  ) {
    const prices = { date: '2026-01-01', models: { 'openai/scripted': PRICE } };
    this.environment = {
      ...services.environment,
      ...backend.environment,
      CADRE_DATA: folder.path,
      CADRE_PRICES: folder.write('prices.json', JSON.stringify(prices)),
      TEAM_PATHS: PATH_IDS.join(),
    };
    // `callTask` runs the team in this process.
    Object.assign(process.env, this.environment);
  }

  static async start(startBackend: StartBackend = startDevBackend): Promise<Stage> {
    const folder = new TemporaryFolder();
    const emulator = await LambdaEmulator.start({ functions: {} });
    const server = HAS_CONTROLLER ? { controller: { awsEndpoint: emulator.url } } : {};
    const backend = await startBackend(server, folder);
    return new Stage(folder, await Services.start(), emulator, backend);
  }

  /** Runs the scenario of a guarantee on a path. */
  async check({ scenario, config, stall }: Guarantee, path: PathId): Promise<void> {
    const { host: kind, open } = PATHS[path];
    const cell = `${path}-${(this.cells += 1)}`;
    const service = this.services.of(cell);
    const host = await this.host(kind, { ...config, cadre: teamName(kind, config, cell) });
    const ended = new AbortController();
    const { signal } = ended;
    const { client } = host;
    const start = open({ cell, client, service, folder: this.folder, config, signal });
    const giveUp = (): void =>
      ended.abort(new Error(`The scenario did not end. Requests: ${service.log.join(', ')}`));
    const waves = this.wavesOf(stall, host);
    let timer: NodeJS.Timeout | undefined;
    // A long scenario on a busy machine gets more time while it makes progress.
    const giveUpIfStuck = (): void => {
      const left = service.lastProgress + PATIENCE - performance.now();
      if (left > 0) timer = setTimeout(giveUpIfStuck, left);
      else giveUp();
    };
    // The wait for other cells does not count, so a cell that hangs fails alone.
    const fault = async (): Promise<void> => {
      clearTimeout(timer);
      await waves.fault();
      // A frozen worker alone delays a step for about as long as a cell may take.
      timer = setTimeout(giveUpIfStuck, (stall === 'frozen worker' ? 3 : 1) * PATIENCE);
    };
    try {
      const sandboxes = new Sandboxes(this.folder, cell, path === 'call');
      const context = { cell, path, client, service, sandboxes, start, fault, workers: this.backend.workers };
      await waves.use(() => {
        timer = setTimeout(giveUpIfStuck, PATIENCE);
        return orAborted(scenario(context), signal);
      });
    } finally {
      clearTimeout(timer);
      ended.abort();
      await this.clis.get(cell)?.stop();
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.clis.values()].map((cli) => cli.stop()));
    await this.emulator.stop();
    await this.backend.close();
    await this.services.close();
    this.folder.remove();
  }

  /** A crash or a freeze hits one host. The other stalls hit all hosts. */
  private wavesOf(stall: Stall | undefined, host: SharedHost): Waves {
    if (stall === undefined) return host.crashes;
    if (stall === 'frozen worker') return host.freezes;
    const cause = async (): Promise<void> => {
      // A worker that starts during the stall would find no server, and exit.
      await Promise.allSettled(this.hosts.values());
      await (this.backend.stall?.(stall, () => this.services.release()) ?? refuse(stall));
    };
    const waves = this.stalls.get(stall) ?? new Waves(cause);
    this.stalls.set(stall, waves);
    return waves;
  }

  private host(kind: HostKind, config: CadreConfig & { readonly cadre: string }): Promise<SharedHost> {
    const { cadre } = config;
    const start = async (): Promise<SharedHost> => {
      const { backend, emulator } = this;
      const client = await backend.client(cadre);
      const own = kind === 'ownWorkflows' && {
        workflows: await (this.bundle ??= bundleWorkflows(this.folder)),
      };
      const cli = new IsolatingCli(this.folder, {
        ...this.environment,
        ...backend.workerEnvironment,
        TEAM_CONFIG: JSON.stringify({ ...config, ...own }),
      });
      this.clis.set(cadre, cli);
      const started = await HOSTS[kind]({ client, cli, emulator, backend });
      return {
        ...started,
        client,
        crashes: new Waves(() => started.crash()),
        freezes: new Waves(() => started.freeze?.() ?? refuse('frozen worker')),
      };
    };
    // Hosts start one after another. Together they would exceed their time limit on a busy machine.
    const host = this.hosts.get(cadre) ?? Promise.allSettled(this.hosts.values()).then(start);
    this.hosts.set(cadre, host);
    return host;
  }
}

/** Cells with the same configuration share a team, unless they use up its daily budget. */
function teamName(kind: HostKind, config: Guarantee['config'], cell: string): string {
  const name = kind.toLowerCase();
  if (config === undefined) return name;
  return config.budget === undefined ? `${name}-${hashJson(config).slice(0, 8)}` : cell;
}

function refuse(stall: Stall): Promise<never> {
  return Promise.reject(new Error(`This stage cannot cause a ${stall}`));
}
