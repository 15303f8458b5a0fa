/** Starts Ollama and llama.cpp's server on loopback, with one thread each. */
import { mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pickPort } from '../../src/workers/local-server/ports';
import { run } from '../support/stack/install';
import { ServerProcess } from '../support/stack/server-process';
import { downloadModel, installOnce, installProgram } from './install';

/** The model's name on both servers. */
export const MODEL = 'smol';
/** Context window in tokens. It is small, so that a few turns fill it. */
export const CONTEXT_WINDOW = 1024;
/** On a CPU, llama.cpp is three times as fast with 8-bit weights as with the original ones. */
const QUANTIZATION = 'q8_0';

export interface LocalServer {
  /** Base address of the API, which ends with `/v1`. */
  readonly url: string;
  readonly stop: () => Promise<void>;
}

export async function startOllama(): Promise<LocalServer> {
  return serveWithOllama(await importModel());
}

/** Starts Ollama with a larger model, which can choose tools. `alias` is its name on the server. */
export async function startTripModel(alias: string): Promise<LocalServer> {
  const modelfile = `FROM ${await quantizeTripModel()}\n${readFileSync(join(__dirname, 'trip.Modelfile'), 'utf8')}`;
  return serveWithOllama(
    await installOnce('trip-imported', `${alias}\n${modelfile}`, (home) =>
      createModel(home, modelfile, [alias]),
    ),
  );
}

export async function startLlamaCpp(): Promise<LocalServer> {
  const program = await installProgram('llama.cpp', 'llama-server');
  const port = await pickPort([]);
  const options = {
    model: findWeights(await importModel()),
    alias: MODEL,
    host: '127.0.0.1',
    port,
    threads: 1,
    parallel: 1,
    'ctx-size': CONTEXT_WINDOW,
    'chat-template-file': join(__dirname, 'template.jinja'),
  };
  const args = Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)]);
  return waitForServer(new ServerProcess(program, [...args, '--offline']), port);
}

/** `home`: the folder for Ollama's models and its key. */
async function serveWithOllama(home: string): Promise<LocalServer> {
  const program = await installProgram('ollama', 'ollama');
  const port = await pickPort([]);
  const env = {
    HOME: home,
    OLLAMA_HOST: `127.0.0.1:${port}`,
    OLLAMA_MODELS: join(home, 'models'),
    OLLAMA_CONTEXT_LENGTH: String(CONTEXT_WINDOW),
    OLLAMA_NO_CLOUD: '1',
  };
  return waitForServer(new ServerProcess(program, ['serve'], { env }), port);
}

async function waitForServer(server: ServerProcess, port: number): Promise<LocalServer> {
  const url = `http://127.0.0.1:${port}/v1`;
  await server.waitUntil(async () => {
    const response = await fetch(`${url}/models`);
    if (!response.ok) throw new Error(await response.text());
  });
  // After SIGKILL, Ollama would leave the process that runs the model.
  return { url, stop: () => server.stop('SIGTERM') };
}

/** Converts the model to GGUF with Ollama. Returns Ollama's home folder. */
async function importModel(): Promise<string> {
  const modelfile = `FROM ${await downloadModel('model')}\n${readFileSync(join(__dirname, 'Modelfile'), 'utf8')}`;
  return installOnce('imported', `${QUANTIZATION}\n${modelfile}`, (home) =>
    createModel(home, modelfile, [MODEL, '--quantize', QUANTIZATION]),
  );
}

/** Returns the path of the larger model's GGUF file, with 4-bit weights. Ollama cannot write this format. */
async function quantizeTripModel(): Promise<string> {
  const modelfile = `FROM ${await downloadModel('trip-model')}\n`;
  const [file, embeddings, weights, threads] = ['model.gguf', 'q8_0', 'Q4_0', '1'];
  const installed = await installOnce(
    'trip-weights',
    `${embeddings} ${weights}\n${modelfile}`,
    async (folder) => {
      const program = await installProgram('llama.cpp', 'llama-quantize');
      const home = join(folder, 'f16');
      await createModel(home, modelfile, [MODEL]);
      await run(program, [
        '--token-embedding-type',
        embeddings,
        findWeights(home),
        join(folder, file),
        weights,
        threads,
      ]);
      rmSync(home, { recursive: true });
    },
  );
  return join(installed, file);
}

/** Runs `ollama create` with `args` in a new home folder. */
async function createModel(home: string, modelfile: string, args: readonly string[]): Promise<void> {
  mkdirSync(home, { recursive: true });
  writeFileSync(join(home, 'Modelfile'), modelfile);
  const { url, stop } = await serveWithOllama(home);
  const program = await installProgram('ollama', 'ollama');
  const env = { HOME: home, OLLAMA_HOST: new URL(url).host };
  try {
    // Ollama draws its progress all the time, so a slow machine would exceed the default limit of the output.
    await run(program, ['create', ...args], { cwd: home, env, maxBuffer: Number.POSITIVE_INFINITY });
  } finally {
    await stop();
  }
}

/** Returns the path of the GGUF file that Ollama's import has written. */
function findWeights(home: string): string {
  const manifests = join(home, 'models', 'manifests');
  const [registry = ''] = readdirSync(manifests);
  const manifest = readFileSync(join(manifests, registry, 'library', MODEL, 'latest'), 'utf8');
  const { layers } = JSON.parse(manifest) as { layers: { mediaType: string; digest: string }[] };
  const weights = layers.find(({ mediaType }) => mediaType.endsWith('.model'));
  if (weights === undefined) throw new Error(`Expected a model layer in Ollama's manifest, got ${manifest}`);
  return join(home, 'models', 'blobs', weights.digest.replace(':', '-'));
}
