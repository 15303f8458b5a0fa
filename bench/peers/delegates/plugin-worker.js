import { join } from 'node:path';
import { runWorker } from './plugin-runtime.js';
import { provider } from './provider.js';

await runWorker(provider, join(import.meta.dirname, 'plugin-workflows.js'));
