/** `cadre/testing`: tests a single agent, or a whole team on a server that skips waiting times. */
import './check-sdk';
import './load-imports';
export { type CallOptions, type CallResult, callAgent, compensateAgent } from './call-agent';
export { type CallTaskOptions, callTask } from './call-task';
export { Cassette, type CassetteMiss, type CassetteMode, type CassetteOptions } from './cassette';
export {
  type CrashTestEnd,
  type CrashTestOptions,
  type CrashTestReport,
  type WaitingSchedule,
  crashTest,
} from './crash-test/crash-test';
export { CrashTestError } from './crash-test/crash-test-error';
export type { LambdaContext, LambdaFunction } from './lambda/function';
export type { LambdaInvocation } from './lambda/invocation';
export { LambdaEmulator, type LambdaEmulatorOptions, type LambdaLogLine } from './lambda/lambda-emulator';
export { MemoryLedger } from '../storage/ledger/memory-ledger';
export {
  type Cut,
  type Script,
  type ScriptedAnswer,
  type ScriptedCall,
  type ScriptedFile,
  type ScriptedMessage,
  ScriptedModel,
  type ScriptedModelOptions,
  type ScriptedReply,
  type ScriptedRequest,
  type ScriptedToolCall,
  type ScriptedUsage,
  type WireFormat,
} from './scripted-model';
export { TestCadre, type TestCadreOptions } from './test-cadre';
export type { TestEnvironment } from './test-environment';
