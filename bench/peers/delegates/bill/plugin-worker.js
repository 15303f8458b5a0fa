import { join } from 'node:path';
import { runWorker } from '../plugin-runtime.js';
import { createModel } from './models.js';

await runWorker({ languageModel: createModel }, join(import.meta.dirname, 'plugin-workflows.js'));
