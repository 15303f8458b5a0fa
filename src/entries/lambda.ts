/**
 * The package entry point `cadre/lambda`: runs a cadre in AWS Lambda functions, which Temporal invokes when
 * there is work.
 */
import '../workers/checks/check-sdk';
export {
  type LambdaHandler,
  type LambdaWorkerOptions,
  type ServedInvocation,
  lambdaWorker,
} from '../features/lambda/worker/lambda-worker';
