// Runs in every test file. Idle threads would keep Jest's process alive for seconds.
import { closeWorkerThreads } from '../../src/features/research/worker/worker-thread-pool';
import { closeShellThreads } from '../../src/models/workspace/sandboxes/just-bash';

afterAll(closeWorkerThreads);
afterAll(closeShellThreads);
