/**
 * The guards, each with a one-line change that breaks it and the test that must then fail.
 * `npm run test:guards` applies the changes. test/README.md explains how to add one.
 *
 * @typedef {object} Guard
 * @property {string} title The fact that the guard ensures.
 * @property {string} file The source file, relative to the checkout.
 * @property {string} text Part of one line. It occurs exactly once in the file.
 * @property {string} replacement The text that breaks the guard.
 * @property {{ file: string, title: string }} test The title is as in the source, with any `%s` and without `describe`.
 */

/** @type {Guard[]} */
const MONEY = [
  {
    title: 'a price without `cacheWrite` charges a write as the provider does',
    file: 'src/models/cost/prices.ts',
    text: 'const WRITE_FACTOR = 1.25;',
    replacement: 'const WRITE_FACTOR = 1;',
    test: {
      file: 'test/models/prices.test.ts',
      title: 'a built-in price without `cacheWrite` gets the usual one, also for long inputs',
    },
  },
  {
    title: 'single calls read their instructions from the cache',
    file: 'src/models/providers/prompt-caching.ts',
    text: 'if (!isContinued && cached === 0) return request;',
    replacement: 'if (!isContinued) return given;',
    test: {
      file: 'test/models/providers/shared-prefixes.system.test.ts',
      title: 'single calls of the agent %s cache only the instructions',
    },
  },
  {
    title: "a cancelled step does not block its worker's budget",
    file: 'src/workers/extensions/extend-connection.ts',
    text: 'isolateSignals(connection)',
    replacement: 'connection',
    test: {
      file: 'test/workers/worker-signals.system.test.ts',
      title: 'a worker %s charges its budget after a cancelled step',
    },
  },
  {
    title: 'a retried evaluation stays read-only',
    file: 'src/features/batch/client/retry-batch.ts',
    text: 'readOnly: input.readOnly',
    replacement: 'readOnly: undefined',
    test: {
      file: 'test/features/evaluation/evaluation.system.test.ts',
      title: "the workbench's retry of a refused evaluation runs no write",
    },
  },
  {
    title: 'an edit is refused if its undo comes too late',
    file: 'src/features/thread/client/check-expired-undo.ts',
    text: 'if (undoable !== undefined)',
    replacement: 'if (false)',
    test: {
      file: 'test/features/deletion/shrink.system.test.ts',
      title: 'a retry on a page is refused if its undo comes too late',
    },
  },
  {
    title: 'accept: the old call does not run again after it',
    file: 'src/activities/delegation/call-matcher.ts',
    text: 'call?.key === record.firstKey',
    replacement: 'call?.key === record.id',
    test: {
      file: 'test/activities/run/changes.system.test.ts',
      title: 'repeats no call if `%s` has added one before it',
    },
  },
  {
    title: 'stop: the retry of a row starts no aborted call',
    file: 'src/core/delegation/stop-requests.ts',
    text: ' && !callStep(state, step)?.call?.spare',
    replacement: '',
    test: {
      file: 'test/activities/run/changes.system.test.ts',
      title: 'the retry of a row starts no call whose signal has aborted',
    },
  },
  {
    title: 'accept: it is refused if it would repeat a call',
    file: 'src/activities/delegation/call-pairs.ts',
    text: 'call && replaced.has(call.key)',
    replacement: 'call && replaced.size < 0',
    test: { file: 'test/activities/run/changes.system.test.ts', title: 'is refused if the code makes %s' },
  },
  {
    title: 'accept: it covers only the changes of its preview',
    file: 'src/workflows/task/human-input.ts',
    text: 'identify(one) === wait',
    replacement: 'identify(one) !== undefined',
    test: {
      file: 'test/activities/run/changes.system.test.ts',
      title: 'by selection leaves a task alone whose code has changed again since the preview',
    },
  },
  {
    title: 'accept: it waits for an open approval',
    file: 'src/core/delegation/acceptance.ts',
    text: "kind === 'awaitingApproval'",
    replacement: "kind === 'voting'",
    test: {
      file: 'test/activities/run/changes.system.test.ts',
      title: 'waits for the answer to an open approval of the old input',
    },
  },
  {
    title: 'full task: keeping its work cancels no running step',
    file: 'src/workflows/task/human-input.ts',
    text: 'keeps ? findRunningStep(state, step) : undefined',
    replacement: 'keeps ? findRunningStep(state, "") : undefined',
    test: {
      file: 'test/activities/run/limits.system.test.ts',
      title: '`skip` waits for running steps, and keeps the work of other callers',
    },
  },
  {
    title: 'a batch refuses invalid bytes',
    file: 'src/util/files/decode-text.ts',
    text: 'return isUtf8(bytes) ? bytes.toString() : undefined;',
    replacement: 'return bytes.toString();',
    test: {
      file: 'test/features/batch/client/batch-rows.system.test.ts',
      title: 'a legacy encoding must be stated, also late in a file, and mixed encodings are refused',
    },
  },
  {
    title: 'a stated encoding does not garble UTF-8',
    file: 'src/util/files/decode-text.ts',
    text: 'if (utf8Line !== -1)',
    replacement: 'if (utf8Line < -1)',
    test: {
      file: 'test/features/batch/client/batch-rows.system.test.ts',
      title: 'a legacy encoding must be stated, also late in a file, and mixed encodings are refused',
    },
  },
  {
    title: 'an attempt ends only after its recorded calls',
    file: 'src/activities/attempt/attempt-records.ts',
    text: 'await this.running.close();',
    replacement: '',
    test: {
      file: 'test/activities/running-calls.test.ts',
      title: 'pays once in three attempts of a %s, before its undo',
    },
  },
  {
    title: 'a lost reply holds up the next write',
    file: 'src/models/gate/gate.ts',
    text: '  guardUnknownOutcome,',
    replacement: '',
    test: { file: 'test/models/gate/lost-replies.test.ts', title: 'after a lost reply, %s' },
  },
  {
    title: 'a reported failure runs again only with its key',
    file: 'src/models/gate/gate.ts',
    text: '  guardReportedFailure,',
    replacement: '',
    test: { file: 'test/models/gate/lost-replies.test.ts', title: 'after a reported failure, %s' },
  },
  {
    title: 'another input after Regenerate asks',
    file: 'src/models/gate/gate.ts',
    text: '  askAfterRegenerate,',
    replacement: '',
    test: { file: 'test/models/gate/gate.test.ts', title: 'the verdict on $title is: $expected' },
  },
  {
    title: 'a delegate knows its earlier writes',
    file: 'src/models/gate/open-history.ts',
    text: 'readEarlierWork(context, tools.attempt)',
    replacement: 'readEarlierWork(context, {})',
    test: {
      file: 'test/models/gate/lost-replies.test.ts',
      title: 'a delegate that is called in other words %s',
    },
  },
  {
    title: '`always` covers no refused call',
    file: 'src/models/gate/allowance.ts',
    text: 'if (needsOwnAnswer(facts)) return undefined;',
    replacement: '',
    test: {
      file: 'test/models/gate/allowance.test.ts',
      title: '`always` does not cover a call that a person has refused',
    },
  },
  {
    title: 'a handoff passes distrust on',
    file: 'src/models/tools/unmarked-text.ts',
    text: ' || authors?.hasUnmarkedText',
    replacement: '',
    test: { file: 'test/access/trust/model-outputs.test.ts', title: 'a write asks after %s' },
  },
  {
    title: 'final check: a verdict must be earned',
    file: 'src/models/rules/judge-work.ts',
    text: '!(await isEarned(verdict, ask))',
    replacement: 'false',
    test: { file: 'test/models/rules/doubtful-work.test.ts', title: '$name ends the attempt with $ending' },
  },
  {
    title: 'final check: untrusted reads prove no recovery',
    file: 'src/models/rules/judge-work.ts',
    text: 'verdict.isRecovered && hasOnlyUntrustedReads(work)',
    replacement: 'false',
    test: { file: 'test/models/rules/doubtful-work.test.ts', title: '$name ends the attempt with $ending' },
  },
  {
    title: 'final check: an unanswered write goes to a person',
    file: 'src/models/rules/judge-work.ts',
    text: 'outcomes.some(isUnanswered)',
    replacement: 'false',
    test: {
      file: 'test/models/rules/doubtful-work.test.ts',
      title: 'ends the attempt with $ending after a $status',
    },
  },
  {
    title: 'final check: a doubt comes before the failure of `calls` or `check`',
    file: 'src/models/conversation.ts',
    text: 'return fails ? parts.beforeFailure(',
    replacement: 'return false ? parts.beforeFailure(',
    test: {
      file: 'test/models/rules/doubt-before-failure.test.ts',
      title: '%s waits for a person, who can keep the work',
    },
  },
  {
    title: 'final check: the doubt of a delegate reaches its caller',
    file: 'src/models/rules/judge-work.ts',
    text: '&& one.hasDoubt',
    replacement: '&& false',
    test: {
      file: 'test/models/rules/doubt-before-failure.test.ts',
      title: '%s waits for a person, who can keep the work',
    },
  },
  {
    title: 'a no to the repeat of a required write undoes nothing',
    file: 'src/models/rules/call-counter.ts',
    text: ' || this.mayHaveHappened(name)',
    replacement: ' || false',
    test: {
      file: 'test/models/rules/doubt-before-failure.test.ts',
      title: 'a no to the repeat of a required write does not undo the task',
    },
  },
  {
    title: 'a replacement knows the unanswered writes of its step',
    file: 'src/models/gate/open-history.ts',
    text: 'readReplacedDoubts(context, tools.attempt)',
    replacement: 'readReplacedDoubts(context, {})',
    test: { file: 'test/models/rules/doubt-before-failure.test.ts', title: "a replacement's other write %s" },
  },
  {
    title: 'final check: a cut-off needs the `max` of every write',
    file: 'src/models/rules/final-check.ts',
    text: 'return writes.every(',
    replacement: 'return writes.some(',
    test: { file: 'test/models/rules/final-check.test.ts', title: 'a task with %s: it %s' },
  },
  {
    title: 'a repeated undo asks before it uses its key',
    file: 'src/activities/attempt/attempt-context.ts',
    text: 'guardRepeatedUndo(context, envelope, attempt);',
    replacement: '',
    test: {
      file: 'test/workflows/saga/repeated-undo.system.test.ts',
      title: 'a late reply causes no second refund, but asks a person, if the compensation refunds %s',
    },
  },
  {
    title: 'only the answer to its question allows a new key',
    file: 'src/core/event-log/fold/compensations.ts',
    text: " && type === ('OutcomeUnknown' satisfies FailureType)",
    replacement: '',
    test: {
      file: 'test/workflows/saga/repeated-undo.system.test.ts',
      title: 'a failure of the second undo waits in the inbox, and the deletion of its task covers it',
    },
  },
  {
    title: 'race: only an awaited join makes a pool',
    file: 'src/activities/run/pools.ts',
    text: 'join !== undefined && used.has(join)',
    replacement: 'join !== undefined',
    test: { file: 'test/testing/stopped-calls.test.ts', title: 'asks if %s' },
  },
  {
    title: 'doubt: a stopped write holds up the next turn',
    file: 'src/models/gate/inherited-writes.ts',
    text: 'if (interrupted) return',
    replacement: 'if (false) return',
    test: {
      file: 'test/features/thread/unanswered-writes.system.test.ts',
      title: 'an equal call asks, shows that write, and keeps its key after a yes',
    },
  },
  {
    title: 'doubt: a turn that gets no yes passes it on',
    file: 'src/features/thread/worker/open-doubts.ts',
    text: 'inherited.length === 0',
    replacement: 'true',
    test: { file: 'test/features/thread/unanswered-writes.system.test.ts', title: 'and %s passes it on' },
  },
  {
    title: 'doubt: a fork of a fork keeps it',
    file: 'src/models/fork/unanswered-writes.ts',
    text: 'of restarted)',
    replacement: 'of restarted.slice(0, 0))',
    test: {
      file: 'test/client/event-log/fork-unanswered.system.test.ts',
      title: 'a fork of a fork still asks',
    },
  },
  {
    title: 'doubt: a copied yes does not settle it',
    file: 'src/models/fork/copy-conversation.ts',
    text: 'forgetsYes ? ',
    replacement: 'false ? ',
    test: {
      file: 'test/client/event-log/fork-unanswered.system.test.ts',
      title: 'a copied yes does not settle a later lost reply',
    },
  },
  {
    title: 'race: an inner winner that loses is undone',
    file: 'src/activities/run/bursts.ts',
    text: 'this.reportsLoss(next) ? undefined : this.passing.get(next)',
    replacement: 'this.passing.get(next) === next ? next : undefined',
    test: { file: 'test/testing/stopped-calls.test.ts', title: 'is undone after %s' },
  },
  {
    title: 'race: a person decides on a wrapped loser',
    file: 'src/activities/run/task-function.ts',
    text: 'this.askAboutRaces();',
    replacement: '',
    test: { file: 'test/testing/stopped-calls.test.ts', title: 'follows the answer %s' },
  },
  {
    title: 'a browser write runs in one page',
    file: 'src/models/tools/browser-question.ts',
    text: 'if (isWrite) this.writes.add(call.key);',
    replacement: '',
    test: {
      file: 'test/features/thread/http/browser-runs.system.test.ts',
      title: 'a write runs in one page, and in another one only after an approval',
    },
  },
  {
    title: 'a deletion covers a repeated undo',
    file: 'src/features/deletion/client/read-family.ts',
    text: 'await addRepeatedUndos(client, cadre, family, listed, mayStop);',
    replacement: '',
    test: {
      file: 'test/workflows/saga/repeated-undo.system.test.ts',
      title: 'a failure of the second undo waits in the inbox, and the deletion of its task covers it',
    },
  },
  {
    title: 'a repeated undo has a new key',
    file: 'src/core/saga/repeated-undo.ts',
    text: 'reruns: { ...state.reruns, [step]: -number },',
    replacement: '',
    test: {
      file: 'test/workflows/saga/repeated-undo.system.test.ts',
      title: 'an effect that lands after its undo is undone again, with a new key: %s',
    },
  },
  {
    title: 'fork: copied calls cost nothing',
    file: 'src/models/fork/copy-conversation.ts',
    text: '{ result: record.result, try: record.try }',
    replacement: 'record',
    test: {
      file: 'test/client/event-log/fork-conversation.system.test.ts',
      title: 'a fork pays for no recorded call again, and needs the original no longer',
    },
  },
  {
    title: 'fork: `always` is not inherited',
    file: 'src/models/fork/copy-conversation.ts',
    text: ', allowed: undefined',
    replacement: '',
    test: {
      file: 'test/client/event-log/fork-conversation.system.test.ts',
      title: 'a fork does not inherit `always` from %s',
    },
  },
  {
    title: 'fork: an open original makes each write ask',
    file: 'src/models/tools/forked-writes.ts',
    text: 'isOriginalOpen === true && ',
    replacement: 'false && ',
    test: {
      file: 'test/client/event-log/fork-calls.system.test.ts',
      title: 'asks before each write while its original is open, and so does a fork of that fork',
    },
  },
  {
    title: 'final check: a failed write fails the step',
    file: 'src/models/rules/mark-open-writes.ts',
    text: '!isTolerated && leavesWorkOpen(',
    replacement: 'isTolerated && leavesWorkOpen(',
    test: { file: 'test/models/rules/final-check.test.ts', title: 'a task with %s: it %s' },
  },
  {
    title: 'final check: only a clear yes replaces an open write',
    file: 'src/models/rules/recovery-check.ts',
    text: 'return isClearYes(await',
    replacement: 'return Boolean(await',
    test: { file: 'test/models/rules/final-check.test.ts', title: 'a task with %s: it %s' },
  },
  {
    title: 'final check: a cut-off after a write fails the step',
    file: 'src/models/rules/final-check.ts',
    text: 'return hasWritten && !this.hasCompletedAllWrites(conversation) ? cutOff : undefined;',
    replacement: 'return undefined;',
    test: { file: 'test/models/rules/final-check.test.ts', title: 'a task with %s: it %s' },
  },
  {
    title: 'final check: a handoff passes open writes on',
    file: 'src/models/rules/handed-work.ts',
    text: 'if (open.length === 0 && !hasConflicts)',
    replacement: 'if (!hasConflicts)',
    test: { file: 'test/models/rules/final-check.test.ts', title: 'a task with %s: it %s' },
  },
  {
    title: 'final check: the open work of a delegate is open in its caller',
    file: 'src/core/delegation/open-work.ts',
    text: 'now.report?.unfinished === true ||',
    replacement: 'false ||',
    test: { file: 'test/models/rules/final-check.test.ts', title: 'a task with %s: it %s' },
  },
  {
    title: 'heartbeats: a lost one is sent again before the open call is paid twice',
    file: 'src/activities/attempt/is-undisturbed.ts',
    text: '> heartbeatIntervalOf(heartbeatTimeoutMs)',
    replacement: '> heartbeatIntervalOf(heartbeatTimeoutMs) * Infinity',
    test: {
      file: 'test/activities/heartbeat.test.ts',
      title: "a model agent's heartbeat is repeated only if needed: the first one %s",
    },
  },
  {
    title: 'election: candidates let an idle election sleep',
    file: 'src/workers/election/candidate.ts',
    text: '(await countWaitingDecisions(client, cadre)) === 0',
    replacement: '(await countWaitingDecisions(client, cadre)) === -1',
    test: {
      file: 'test/workers/election/sleep.system.test.ts',
      title: "an idle election ends, and neither its candidates nor Cadre's own readers start it",
    },
  },
  {
    title: 'election: a long decision is not paid for again after the idle time',
    file: 'src/workers/election/idle-watch.ts',
    text: 'poller.busy?.() === true',
    replacement: 'poller.busy === undefined',
    test: {
      file: 'test/workers/election/sleep.system.test.ts',
      title: 'a decision that takes longer than the idle time keeps its term',
    },
  },
  {
    title: 'pictures: a call reserves the pictures that it sends',
    file: 'src/models/file-tokens/file-tokens.ts',
    text: '? asPicture :',
    replacement: '? 0 :',
    test: {
      file: 'test/models/pictures/pictures.test.ts',
      title: 'are reserved for %s as it gets them, and keep the key of their call',
    },
  },
  {
    title: 'pictures: a call that 0.6.0 has recorded keeps its key',
    file: 'src/models/call/price-call.ts',
    text: 'request: identify(params),',
    replacement: 'request: identify({ ...params, prompt }),',
    test: {
      file: 'test/models/pictures/pictures.test.ts',
      title: 'are reserved for %s as it gets them, and keep the key of their call',
    },
  },
  {
    title: 'pictures: a large screenshot causes no paid summary',
    file: 'src/models/loop/older-messages.ts',
    text: 'if (data === undefined) return skipAuthors',
    replacement: 'if (data === undefined || data) return skipAuthors',
    test: { file: 'test/models/pictures/pictures.test.ts', title: 'a large screenshot causes no summary' },
  },
  {
    title: 'a call that was recorded under AI SDK 6 is found under 7',
    file: 'src/activities/calls/recorded-calls.ts',
    text: 'key = this.findEarlierKey(key, call) ?? key;',
    replacement: '',
    test: { file: 'test/released/calls/continue.test.ts', title: 'repeats no recorded call: %s' },
  },
  {
    title: 'the answer `always` lifts no other reason',
    file: 'src/models/gate/allowance.ts',
    text: "reason === 'trust' || reason === 'repeat'",
    replacement: 'reason !== null',
    test: { file: 'test/models/gate/gate.test.ts', title: 'the verdict on $title is: $expected' },
  },
  {
    title: 'a call keeps the rights with which it has begun',
    file: 'src/models/tools/tool-run.ts',
    text: 'hasBegun ? requested.begun?.decided : this.decideRights(call)',
    replacement: 'this.decideRights(call)',
    test: {
      file: 'test/models/tools/call-rights.test.ts',
      title: 'a write that waits stays a write after a deployment of %s',
    },
  },
  {
    title: 'a function of rights that fails allows nothing',
    file: 'src/models/tools/declared-rights.ts',
    text: 'allowWritesAfterUntrusted: false,',
    replacement: 'allowWritesAfterUntrusted: true,',
    test: { file: 'test/models/tools/call-rights.test.ts', title: 'for `%s`' },
  },
  {
    title: "a server's hints count only with `hints`",
    file: 'src/models/mcp/mcp-tools.ts',
    text: 'hints && readOnlyHint &&',
    replacement: 'readOnlyHint &&',
    test: { file: 'test/models/mcp/mcp-rights.test.ts', title: '%s' },
  },
  {
    title: 'the output of a model that has read untrusted text is untrusted',
    file: 'src/models/tools/output-trust.ts',
    text: 'return !trust.hasReadUntrusted && !trust.willReadUntrusted;',
    replacement: 'return true;',
    test: { file: 'test/access/trust/model-outputs.test.ts', title: 'a write asks after %s' },
  },
  {
    title: 'a worker refuses a model agent of another release',
    file: 'src/assembly/cadre-worker.ts',
    text: 'refuseOtherReleases(wholeTeam(given.agents));',
    replacement: '',
    test: { file: 'test/workers/agent-release.test.ts', title: 'a worker refuses a model agent of %s' },
  },
  {
    title: 'schemas: a converted output keeps the key of its call',
    file: 'src/models/call/price-call.ts',
    text: 'omitConvertedOutput(request)',
    replacement: '(void omitConvertedOutput, request)',
    test: {
      file: 'test/models/output/model-schema.test.ts',
      title: 'generate does not pay again for an answer that was recorded without the schema',
    },
  },
  {
    title: 'stop: a leader agent runs out of time',
    file: 'src/workers/worker-parts.ts',
    text: '...resolveStopTimes(options),',
    replacement: 'grace: resolveStopTimes(options).grace,',
    test: {
      file: 'test/workers/election/server-leadership.system.test.ts',
      title: 'fails as OutOfTime if the call outlasts the lifetime and the grace',
    },
  },
  {
    title: 'stop: a planner keeps its roster',
    file: 'src/activities/election/leader-activity.ts',
    text: 'workload ??= await',
    replacement: 'workload = await',
    test: {
      file: 'test/workers/election/server-leadership.system.test.ts',
      title: 'repeats no call, and is charged, with the leadership %s',
    },
  },
  {
    title: 'stop: a leader keeps its term for its open calls',
    file: 'src/workers/worker-parts.ts',
    text: 'stopAfter(candidate, [worker])',
    replacement: 'candidate',
    test: {
      file: 'test/workers/election/server-leadership.system.test.ts',
      title: 'repeats no call, and is charged, with the leadership %s',
    },
  },
  {
    title: 'stop: the last worker posts its costs',
    file: 'src/assembly/cadre-worker.ts',
    text: 'accounts.post(account, message)',
    replacement: 'Promise.resolve(void [account, message])',
    test: {
      file: 'test/workers/election/server-leadership.system.test.ts',
      title: 'repeats no call, and is charged, with the leadership %s',
    },
  },
  {
    title: 'shared budget: a sender accepts only its own reply',
    file: 'src/client/connection/shared-update.ts',
    text: 'reply.ticket === this.ticket',
    replacement: "reply.ticket !== ''",
    test: {
      file: 'test/activities/budget/budgets.system.test.ts',
      title: 'thirty senders at once each get their own answer, and exactly the budget is granted',
    },
  },
  {
    title: 'shared budget: a cost outlasts its message',
    file: 'src/activities/budget/local-account.ts',
    text: 'this.waiting.unshift(',
    replacement: '[...batch].unshift(',
    test: {
      file: 'test/activities/budget/budgets.test.ts',
      title: 'a message is not repeated after a minute, and its cost still counts once',
    },
  },
  {
    title: 'stop: a posted cost skips no reservation',
    file: 'src/activities/budget/posted-costs.ts',
    text: '}.posted`',
    replacement: '}`',
    test: {
      file: 'test/activities/budget/budgets.test.ts',
      title: 'a posted cost lets no waiting call exceed the budget',
    },
  },
  {
    title: 'run alone: the token',
    file: 'src/features/workbench/server/guard.ts',
    text: '!needsToken || this.hasToken',
    replacement: 'true || this.hasToken',
    test: {
      file: 'test/features/workbench/server/team-api.system.test.ts',
      title: 'running an agent alone needs the token',
    },
  },
  {
    title: 'run alone: no tool step or built-in agent',
    file: 'src/features/workbench/server/run-alone.ts',
    text: ' || !canRunAlone(agent)',
    replacement: '',
    test: {
      file: 'test/features/workbench/run-alone.test.ts',
      title: 'tool steps and built-in agents cannot run alone',
    },
  },
  {
    title: 'run alone: the approval of a caller',
    file: 'src/features/workbench/server/run-alone.ts',
    text: ', ...omitUndefined({ approval })',
    replacement: '',
    test: {
      file: 'test/features/workbench/run-alone.test.ts',
      title: 'an agent gets the strictest approval of its callers and jobs',
    },
  },
  {
    title: 'run alone: the approval of a replacement',
    file: 'src/features/workbench/server/required-approval.ts',
    text: 'listReplacements(agent, team.agents)',
    replacement: 'listReplacements(agent, [])',
    test: {
      file: 'test/features/workbench/run-alone.test.ts',
      title: 'an agent asks if its replacement needs an approval',
    },
  },
  {
    title: 'run alone: an approval that a function decides',
    file: 'src/features/workbench/server/required-approval.ts',
    text: 'listDecidingCallers(agent, team)',
    replacement: 'listDecidingCallers(agent, { agents: [], tasks: [] })',
    test: {
      file: 'test/features/workbench/run-alone.test.ts',
      title: 'an agent asks if a function of its caller decides about approvals',
    },
  },
  {
    title: 'run alone: one task for repeated requests',
    file: 'src/features/workbench/server/run-alone.ts',
    text: 'const id = request.idempotencyKey',
    replacement: 'const id = false',
    test: {
      file: 'test/features/workbench/server/team-api.system.test.ts',
      title: 'an agent that runs alone waits for its approval, and runs once for repeated requests',
    },
  },
  {
    title: 'run alone: the budget',
    file: 'src/features/workbench/server/run-alone.ts',
    text: '{ ...options, ',
    replacement: '{ ',
    test: {
      file: 'test/features/workbench/server/team-api.system.test.ts',
      title: "an agent that runs alone has the team's budget, and that of the form",
    },
  },
  {
    title: 'an agent that runs alone follows the approvals of higher callers',
    file: 'src/features/workbench/server/required-approval.ts',
    text: '...listApprovalsFromAbove(agent, team.agents),',
    replacement: '',
    test: {
      file: 'test/features/workbench/run-alone.test.ts',
      title: 'an agent asks if it would let work bypass the approval of a higher caller',
    },
  },
  {
    title: 'the workbench starts a task with its budget',
    file: 'src/features/workbench/server/team-api.ts',
    text: '...omitUndefined({ budget }), ',
    replacement: '',
    test: {
      file: 'test/features/workbench/server/chat.system.test.ts',
      title: 'a task gets the budget of the form',
    },
  },
  {
    title: "the team's graph gets no secrets of a definition",
    file: 'src/features/workbench/cli/team-members.ts',
    text: '{ ...setup, tools:',
    replacement: '{ ...checked?.definition, ...setup, tools:',
    test: {
      file: 'test/features/workbench/team-graph.test.ts',
      title: 'the members have no keys, headers or MCP settings',
    },
  },
  {
    title: "the team's instructions need the workbench's token",
    file: 'src/features/workbench/server/serve-page.ts',
    text: 'isChat || name !== undefined',
    replacement: 'isChat',
    test: {
      file: 'test/features/workbench/server/chat.system.test.ts',
      title: 'the members of the team need the token',
    },
  },
  {
    title: 'calls before the first heartbeat count',
    file: 'src/activities/attempt/attempt-records.ts',
    text: ' || mayBeUnreported;',
    replacement: ';',
    test: {
      file: 'test/activities/calls/agent-calls.test.ts',
      title: 'reports the usage of an attempt that was killed before its first heartbeat',
    },
  },
  {
    title: 'the cost that OpenRouter states is charged',
    file: 'src/models/call/price-call.ts',
    text: 'models.advisors), answer)',
    replacement: 'models.advisors), {})',
    test: {
      file: 'test/models/cost/stated-cost.test.ts',
      title: 'a call at OpenRouter with %s is charged in full',
    },
  },
  {
    title: 'the upstream cost of an own key is charged',
    file: 'src/models/cost/stated-cost.ts',
    text: 'hasOwnKey ? cost + upstream : cost',
    replacement: 'cost',
    test: {
      file: 'test/models/cost/stated-cost.test.ts',
      title: 'a call at OpenRouter with %s is charged in full',
    },
  },
  {
    title: 'an own key without an upstream cost is charged the estimate',
    file: 'src/models/cost/stated-cost.ts',
    text: 'hasOwnKey && upstream === 0',
    replacement: 'false',
    test: {
      file: 'test/models/cost/stated-cost.test.ts',
      title: 'a call at OpenRouter with %s is charged in full',
    },
  },
  {
    title: 'a stated cost of 0 does not make a call free',
    file: 'src/models/cost/stated-cost.ts',
    text: 'microUsd === 0 || ',
    replacement: '',
    test: {
      file: 'test/models/cost/stated-cost.test.ts',
      title: 'a call at OpenRouter with %s is charged in full',
    },
  },
  {
    title: 'an advisor is charged',
    file: 'src/models/call/price-call.ts',
    text: 'addUsage(answers, advice)',
    replacement: 'addUsage(answers)',
    test: {
      file: 'test/models/cost/other-models.test.ts',
      title: 'an advisor costs its own price',
    },
  },
  {
    title: 'a fallback on the server has its own price',
    file: 'src/models/call/price-call.ts',
    text: 'part.listed === undefined ? own : part;',
    replacement: 'own;',
    test: {
      file: 'test/models/cost/other-models.test.ts',
      title: 'a fallback on the server costs its own price, after a try with %i output tokens',
    },
  },
  {
    title: 'a budget reserves for an advisor',
    file: 'src/models/call/price-call.ts',
    text: 'dearest.microUsd + forAdvice',
    replacement: 'dearest.microUsd',
    test: {
      file: 'test/models/cost/other-models.test.ts',
      title: 'a budget reserves each consultation, and the most expensive fallback',
    },
  },
  {
    title: 'a retry decides on a summary with the recorded context window',
    file: 'src/models/loop/compaction.ts',
    text: 'readWindowNote(metadata).contextWindow ??',
    replacement: "require('../prices').priceOf(model)?.contextWindow ??",
    test: {
      file: 'test/models/loop/context-window.test.ts',
      title: 'a retry keeps the window of a recorded answer',
    },
  },
  {
    title: 'an aborted call is settled at once',
    file: 'src/activities/calls/recorded-calls.ts',
    text: "else if (call.kind === 'model') {",
    replacement: 'else if (false) {',
    test: {
      file: 'test/models/aborted-calls.test.ts',
      title: 'an aborted %s settles its call at once (stream: %s)',
    },
  },
  {
    title: 'a failed call frees the rest of its reservation',
    file: 'src/activities/calls/recorded-calls.ts',
    text: "else if (call.kind === 'model') {",
    replacement: "else if (this.options.signal.aborted && call.kind === 'model') {",
    test: {
      file: 'test/models/aborted-calls.test.ts',
      title: 'a call that fails with %s counts its estimate',
    },
  },
  {
    title: "error body: a gateway's 504 does not become free",
    file: 'src/models/providers/error-body.ts',
    text: 'if (stated !== undefined && !isSentSafer) return stated;',
    replacement: 'if (stated !== undefined && (isSentSafer || true)) return stated;',
    test: { file: 'test/models/error-bodies.test.ts', title: 'classifies %s' },
  },
  {
    title: 'error body: a call with a usage does not become free',
    file: 'src/models/providers/error-body.ts',
    text: "'data', 'usage']",
    replacement: "'data']",
    test: { file: 'test/models/error-bodies.test.ts', title: 'an error next to a usage may be paid' },
  },
  {
    title: 'error body: a key in plain text stays out of the failure',
    file: 'src/models/call/model-failure.ts',
    text: "replaceAll(LONG_TOKEN, '[removed]')",
    replacement: "replaceAll(LONG_TOKEN, '$&')",
    test: { file: 'test/models/error-bodies.test.ts', title: 'a key in plain text is not quoted' },
  },
  {
    title: 'an aborted call is charged for output that Cadre has not seen',
    file: 'src/models/call/aborted-call.ts',
    text: 'Math.min(seen + hidden, ',
    replacement: 'Math.min(seen, ',
    test: {
      file: 'test/models/aborted-calls.test.ts',
      title: 'the allowance grows with the time, up to the reservation',
    },
  },
  {
    title: 'a model catches no budget but that of its delegate',
    file: 'src/core/event-log/step-events.ts',
    text: 'return short?.account === agentAccount(actorOf(state, step));',
    replacement: 'return true;',
    test: {
      file: 'test/activities/run/delegate-reports.system.test.ts',
      title: 'the budget of the task still stops it',
    },
  },
  {
    title: 'a full context does not erase a tool that the provider has run',
    file: 'src/models/call/context-window.ts',
    text: 'hasToolResults ? undefined : ',
    replacement: '',
    test: {
      file: 'test/models/tools/provider-tools.test.ts',
      title: 'the repair of an answer that is %s keeps the tools that have run',
    },
  },
  {
    title: 'a retry does not pay again for a repaired answer of generate',
    file: 'src/models/call/call-model.ts',
    text: '.catch(recordUnparsable)',
    replacement: '',
    test: {
      file: 'test/models/unparsable-answer.test.ts',
      title: 'a retry gets the repaired answer of `generate` from its record',
    },
  },
  {
    title: 'a repair does not repeat a tool that the provider has run',
    file: 'src/models/conversation.ts',
    text: 'transcript.add(...kept);',
    replacement: '',
    test: {
      file: 'test/models/tools/provider-tools.test.ts',
      title: 'the repair of an answer that is %s keeps the tools that have run',
    },
  },
  {
    title: 'a request that was cut off is not repeated with the same limit',
    file: 'src/models/call/middleware-limit.ts',
    text: 'if (limit === undefined) return answer;',
    replacement: 'return answer;',
    test: {
      file: 'test/models/providers/wrapped-models.test.ts',
      title: 'does not repeat a request that was cut off at the limit of %s',
    },
  },
  {
    title: 'board: a retry repeats its reads, and so its paid calls',
    file: 'src/activities/board/step-board.ts',
    text: 'if (this.attempt.isInsideRecord()) {',
    replacement: 'if (this.attempt.isInsideRecord() || true) {',
    test: {
      file: 'test/activities/board/retries.system.test.ts',
      title: 'a retry doubles no note, repeats its reads and pays no call again',
    },
  },
  {
    title: 'board: steps that post at once cannot overfill it',
    file: 'src/core/board/note-event.ts',
    text: 'return hasRoom(board, note) ?',
    replacement: 'return hasRoom([], note) ?',
    test: {
      file: 'test/activities/board/retries.system.test.ts',
      title: 'steps that post at once get 500 notes in, and BoardFull for the others',
    },
  },
];

/** @type {Guard[]} */
const ACCESS = [
  {
    title: 'inbox: a refusal of authorize counts',
    file: 'src/features/workbench/http/inbox-access.ts',
    text: "if (!access) return new Response('You have no access to this inbox.', { status: 403 });",
    replacement: "if (!access) return { name: 'eve', tenants: 'all' };",
    test: {
      file: 'test/features/workbench/http/inbox-handler.system.test.ts',
      title: 'a person whom authorize refuses gets neither the page nor a card',
    },
  },
  {
    title: 'inbox: tenants must be a list',
    file: 'src/features/workbench/http/inbox-access.ts',
    text: "tenants !== 'all' && !Array.isArray(tenants)",
    replacement: 'tenants === undefined',
    test: {
      file: 'test/features/workbench/http/inbox-handler.system.test.ts',
      title: 'a text as the list of tenants allows nothing',
    },
  },
  {
    title: 'inbox: a single task needs its tenant',
    file: 'src/features/workbench/client/team-inbox.ts',
    text: 'if (task !== undefined && this.mayDecide(task)) return task;',
    replacement: 'if (task !== undefined) return task;',
    test: {
      file: 'test/features/workbench/http/inbox-handler.system.test.ts',
      title: "another tenant's task looks like one that does not exist, and takes no answer",
    },
  },
  {
    title: "inbox: a listed task's history decides",
    file: 'src/features/workbench/client/team-inbox.ts',
    text: 'task !== undefined && this.mayDecide(task) ? readCards',
    replacement: 'task !== undefined ? readCards',
    test: {
      file: 'test/features/workbench/http/inbox-handler.system.test.ts',
      title: 'the history decides if the list does not show a tenant, as for tasks of 0.8.0',
    },
  },
  {
    title: 'inbox: a task without a tenant needs its own permission',
    file: 'src/features/workbench/client/team-inbox.ts',
    text: 'return staff.withoutTenant === true;',
    replacement: "return staff.withoutTenant === true || staff.tenants === 'all';",
    test: {
      file: 'test/features/workbench/http/inbox-handler.system.test.ts',
      title: 'each person lists only their tenants, and tasks without one need their own permission',
    },
  },
  {
    title: 'inbox: the tasks of other teams are hidden',
    file: 'src/features/workbench/client/team-inbox.ts',
    text: 'cadre === taskQueue(this.client.cadre) && ',
    replacement: '',
    test: {
      file: 'test/features/workbench/http/inbox-handler.system.test.ts',
      title: "the inbox of another team does not show this team's task",
    },
  },
  {
    title: 'inbox: another site cannot answer',
    file: 'src/features/workbench/http/inbox-route.ts',
    text: 'isCall && isFromOtherSite(request)',
    replacement: 'isCall && !isCall',
    test: {
      file: 'test/features/workbench/http/inbox-handler.system.test.ts',
      title: 'another site cannot send an answer: %j',
    },
  },
  {
    title: 'inbox: the log has the signed-in person',
    file: 'src/features/workbench/client/team-inbox.ts',
    text: 'const by = staff?.name ?? typed;',
    replacement: "const by = '';",
    test: {
      file: 'test/features/workbench/http/inbox-handler.system.test.ts',
      title: 'the log has the person from authorize, and the loser of two answers learns who decided',
    },
  },
  {
    title: 'inbox: an answer needs the hash of its card',
    file: 'src/assembly/answer-card.ts',
    text: ' && hashWait({ state, wait: wait.question }) === hash',
    replacement: '',
    test: {
      file: 'test/features/workbench/http/inbox-handler.system.test.ts',
      title: 'an answer with another hash is refused',
    },
  },
  {
    title: 'inbox: a workflow refuses the answer to an earlier parking',
    file: 'src/workflows/task/human-input.ts',
    text: 'hash !== undefined && !openQuestions(state).some(isOnCard)',
    replacement: "hash === ''",
    test: {
      file: 'test/features/workbench/http/inbox-handler.system.test.ts',
      title: 'a failed undo names its call, and an answer to an earlier failure is refused',
    },
  },
  {
    title: 'inbox: a card hides credentials',
    file: 'src/core/cards/describe-question.ts',
    text: "SECRET_FIELD.test(field) ? '(hidden)' : value",
    replacement: 'value',
    test: {
      file: 'test/core/cards/describe-question.test.ts',
      title: 'a card names the tenant and the user, and hides credentials',
    },
  },
  {
    title: 'an upload does not skip a .gitignore that cannot be decoded',
    file: 'src/storage/folder/ignore-rules.ts',
    text: "if (decoded.kind !== 'text')",
    replacement: "if (decoded.kind !== 'text') return; else if (false)",
    test: {
      file: 'test/storage/folder/store-folder.system.test.ts',
      title: 'a .gitignore that cannot be decoded refuses the upload',
    },
  },
  {
    title: 'MCP: a session never passes to another task, thread or tenant',
    file: 'src/models/mcp/session-lease.ts',
    text: 'if (next.owner !== this.owner) return false;',
    replacement: 'if (next.owner === undefined) return false;',
    test: {
      file: 'test/models/mcp/mcp-sessions.system.test.ts',
      title: 'passes to later steps of its task, and never to another task or tenant',
    },
  },
  {
    title: 'MCP: a session has one running step at a time',
    file: 'src/models/mcp/mcp-connections.ts',
    text: 'isIdle(entry) && entry.lease.isOpenTo(holder)',
    replacement: 'entry.lease.isOpenTo(holder)',
    test: {
      file: 'test/models/mcp/mcp-sessions.system.test.ts',
      title: 'belongs to one running step at a time',
    },
  },
  {
    title: 'MCP: a step that waits for an approval keeps its session',
    file: 'src/models/mcp/session-lease.ts',
    text: 'return this.isReservedFor(next) || isDelegateOf(next, last);',
    replacement: 'return true;',
    test: {
      file: 'test/models/mcp/mcp-sessions.system.test.ts',
      title: 'a step that waits for an approval keeps its session from a parallel step',
    },
  },
  {
    title: 'tenants: each has its own boundary',
    file: 'src/core/task/tenant-boundary.ts',
    text: 'return tenant ?? TEAM_BOUNDARY;',
    replacement: 'return TEAM_BOUNDARY;',
    test: {
      file: 'test/access/tenants/two-tenants.system.test.ts',
      title: 'a tenant does not reach the data of another: $what',
    },
  },
  {
    title: 'tenants: a thread opens only for its tenant',
    file: 'src/features/thread/client/thread-access.ts',
    text: 'if (!opens)',
    replacement: 'if (false)',
    test: {
      file: 'test/access/tenants/threads.system.test.ts',
      title: 'the first message with a tenant sets it, and a message without one inherits it',
    },
  },
  {
    title: 'tenants: a list of threads needs one if the owner has several',
    file: 'src/features/thread/client/list-threads.ts',
    text: '.size <= 1',
    replacement: '.size <= 9',
    test: {
      file: 'test/access/tenants/threads.system.test.ts',
      title: 'a list needs a tenant only if the owner has several',
    },
  },
  {
    title: 'ids: a generated id has no input',
    file: 'src/assembly/cadre-client.ts',
    text: "? 'name' : 'opaque'",
    replacement: "? 'slug' : 'opaque'",
    test: {
      file: 'test/client/client.system.test.ts',
      title: 'contains no input, unless the client asks for slugs',
    },
  },
  {
    title: 'secret files: the file tools refuse them',
    file: 'src/models/tools/file-tools.ts',
    text: 'if (secret === undefined) return;',
    replacement: 'return;',
    test: {
      file: 'test/storage/folder/secret-files.test.ts',
      title: 'the file tools neither read nor replace a secret file, and say so',
    },
  },
  {
    title: 'secret files: an upload leaves them out',
    file: 'src/storage/folder/store-folder.ts',
    text: '|| rules.keepsByName(one)',
    replacement: '|| true',
    test: {
      file: 'test/storage/folder/secret-files.test.ts',
      title: 'an upload leaves out secret files, and tells the user and the model',
    },
  },
  {
    title: 'the default data folder is private',
    file: 'src/storage/folders.ts',
    text: 'makePrivate(path);',
    replacement: 'void path;',
    test: {
      file: 'test/storage/private-data-folder.test.ts',
      title: 'only its owner can read the default data folder: %s',
    },
  },
  {
    title: 'a name does not reach the original of a masked document',
    file: 'src/models/prompts/file-parts.ts',
    text: " || digest(rest.data) !== file['textHash']",
    replacement: '',
    test: {
      file: 'test/models/file-names/file-names.test.ts',
      title: 'no name reaches a file that the hook has %s',
    },
  },
  {
    title: 'an ambiguous name reaches no file',
    file: 'src/models/file-names/named-request.ts',
    text: 'matches.length !== 1',
    replacement: 'matches.length === 0',
    test: {
      file: 'test/models/file-names/file-names.test.ts',
      title: 'files that share a name need their unique names',
    },
  },
  {
    title: 'a skill avoids no approval',
    file: 'src/activities/election/candidates.ts',
    text: '[...tried, ...gated]',
    replacement: 'tried',
    test: {
      file: 'test/activities/run/gated-replacement.test.ts',
      title: 'an agent that needs an approval does not replace %s by skill',
    },
  },
  {
    title: 'an assigner avoids no approval',
    file: 'src/activities/election/assign.ts',
    text: 'agent === choice.agent',
    replacement: 'false',
    test: {
      file: 'test/activities/run/gated-replacement.test.ts',
      title: 'an assigner cannot choose an agent that needs an approval',
    },
  },
  {
    title: 'a fallback avoids no approval',
    file: 'src/core/event-log/step-events.ts',
    text: 'listGatedAgents(state, step).includes(onOpen.fallback)',
    replacement: 'false',
    test: {
      file: 'test/activities/run/replacement.system.test.ts',
      title: 'a delegate waits for its breaker if its fallback needs an approval',
    },
  },
  {
    title: 'a replacement in a job avoids no approval',
    file: 'src/features/job/worker/start-job.ts',
    text: '{ untrusted, gatedAgents }',
    replacement: '{ untrusted }',
    test: {
      file: 'test/features/job/start.system.test.ts',
      title: 'an agent that needs an approval does not take over a failed job',
    },
  },
  {
    title: 'untrusted text that prompt returns for an imported message restricts writes',
    file: 'src/models/thread/imported-prompts.ts',
    text: 'this.isUntrusted ||= this.hasUntrusted(messages);',
    replacement: 'this.hasUntrusted(messages);',
    test: {
      file: 'test/features/thread/imported-messages.system.test.ts',
      title: 'a write waits although `prepareStep` has dropped an imported %s',
    },
  },
  {
    title: 'the summary of an imported paste stays untrusted after a failed turn',
    file: 'src/models/thread/turn.ts',
    text: 'untrusted: history.untrusted',
    replacement: 'untrusted: undefined',
    test: {
      file: 'test/features/thread/imported-messages.system.test.ts',
      title: 'a write waits after a failed turn has summarised an imported paste',
    },
  },
  {
    title: 'a dismissal does not lift the trust rule',
    file: 'src/features/thread/worker/dismissal-report.ts',
    text: '...(isUntrusted && { untrusted: true }),',
    replacement: '',
    test: {
      file: 'test/features/thread/http/dismiss.system.test.ts',
      title: 'the trust rule still applies after a dismissal',
    },
  },
  {
    title: 'a dismissal leaves the question of an operator',
    file: 'src/core/thread/dismissal.ts',
    text: "readPurpose(now) !== 'other'",
    replacement: 'true',
    test: {
      file: 'test/features/thread/http/dismiss.system.test.ts',
      title: 'a turn that %s is not dismissed',
    },
  },
  {
    title: 'a dismissal by selection leaves a turn that has continued since the preview',
    file: 'src/features/bulk/client/dismiss.ts',
    text: '(await readIdleSince(temporal, id)) !== idleSince',
    replacement: 'false',
    test: {
      file: 'test/features/bulk/dismiss.system.test.ts',
      title: 'neither an age nor an earlier preview dismisses a turn whose user has just answered',
    },
  },
  {
    title: 'a chat stays untrusted if prepareStep drops the untrusted text',
    file: 'src/models/thread/turn.ts',
    text: 'if (untrusted) tools.trust.noteAgentText(',
    replacement: 'if (false) tools.trust.noteAgentText(',
    test: {
      file: 'test/features/thread/summaries.system.test.ts',
      title: 'a write tool asks for approval although `prepareStep` has dropped the untrusted text',
    },
  },
  {
    title: 'an override of prepareCall cannot replace the guarded tools',
    file: 'src/models/sdk-agent/agent-class.ts',
    text: 'loop: makeBase,',
    replacement: 'loop: (recorded) => Object.create(agent, { settings: { value: recorded } }),',
    test: { file: 'test/models/sdk-agent/guards.test.ts', title: 'an approval holds for %s' },
  },
  {
    title: 'authors: the output after a handoff is that of the last agent',
    file: 'src/core/task/find-authors.ts',
    text: 'return findUntrustedAuthor(state, handoff, false);',
    replacement: 'return own;',
    test: {
      file: 'test/activities/team/authors.test.ts',
      title: 'names the last agent of a handoff, for a call from code',
    },
  },
  {
    title: "authors: a user's function around a handoff stays an author",
    file: 'src/core/task/find-authors.ts',
    text: 'if (own !== undefined && !handoff.call?.isAnswer) return own;',
    replacement: '',
    test: {
      file: 'test/activities/team/authors.test.ts',
      title: 'a function around a model agent stays the author of its output after a handoff',
    },
  },
  {
    title: "authors: an agent cannot imitate a person's refusal",
    file: 'src/core/task/find-authors.ts',
    text: '&& isPersonsRefusal(now.failure);',
    replacement: '&& (void isPersonsRefusal, true);',
    test: {
      file: 'test/activities/team/authors.test.ts',
      title: 'an approved agent that fails like a refusal stays the author of its failure',
    },
  },
  {
    title: 'authors: a vote with an untrusted voter or arbiter is untrusted',
    file: 'src/core/task/find-authors.ts',
    text: 'return isByQuorum || now.isDecisionTrusted ? undefined : UNNAMED;',
    replacement: 'return void isByQuorum;',
    test: { file: 'test/access/trust/paths.system.test.ts', title: '%s' },
  },
  {
    title: 'authors: a summary of untrusted text keeps its marks',
    file: 'src/models/loop/compaction.ts',
    text: 'isSummaryTrusted: !hasReadUntrusted',
    replacement: 'isSummaryTrusted: (void hasReadUntrusted, true)',
    test: {
      file: 'test/features/thread/speakers.system.test.ts',
      title: "that is marked keeps only a person's short messages, and a write still asks",
    },
  },
  {
    title: 'a text file of AI SDK 7 keeps its untrusted marks',
    file: 'src/models/providers/convert-files.ts',
    text: "file.type === 'text' && holdsUntrusted(file.text)",
    replacement: "file.type === 'text' && holdsUntrusted('')",
    test: {
      file: 'test/models/providers/convert-files.test.ts',
      title: 'a text file of AI SDK 7 keeps its untrusted marks readable',
    },
  },
  {
    title: 'a call that toolApproval denies does not run',
    file: 'src/models/tools/call-tool.ts',
    text: 'if (denial !== undefined) return refusalByRule(context, call.name, denial);',
    replacement: 'if (denial !== undefined) return undefined;',
    test: {
      file: 'test/models/sdk-agent/values.test.ts',
      title: 'a denied call does not run, and hooks see it as in the SDK (waits: %s)',
    },
  },
  {
    title: 'no record has the headers of a response',
    file: 'src/models/call/send-call.ts',
    text: 'response: omitUndefined({ id, timestamp, modelId }),',
    replacement: 'response: { ...response },',
    test: {
      file: 'test/models/sdk-agent/values.test.ts',
      title: 'hooks and frameworks get the headers of a response, and no record has them',
    },
  },
  {
    title: 'hidden text: a failed turn keeps the result of prompt',
    file: 'src/features/thread/worker/asked-message.ts',
    text: 'return recorded.text;',
    replacement: 'return sent.text;',
    test: {
      file: 'test/features/thread/hidden-text.system.test.ts',
      title: 'the message of a failed, a blocked and a stopped turn stays hidden, and the page keeps it',
    },
  },
  {
    title: 'hidden text: a summary of turns reads the result of prepareStep',
    file: 'src/models/loop/compaction.ts',
    text: 'shown?.text ?? ',
    replacement: '',
    test: {
      file: 'test/features/thread/hidden-text.system.test.ts',
      title: 'a summary reads the turns as the hook has changed them: %s',
    },
  },
  {
    title: 'hidden text: a quote passes through prepareStep',
    file: 'src/models/sdk-agent/prepared-quote.ts',
    text: 'if (!hasTakenPart) ',
    replacement: 'if (agent) ',
    test: {
      file: 'test/features/thread/hidden-text.system.test.ts',
      title: 'a tool result stays hidden after a handoff back, and each passage has its speaker',
    },
  },
  {
    title: 'hidden text: the note after an edit has no hidden result',
    file: 'src/features/thread/worker/hidden-results.ts',
    text: 'if (!reachesHook(agent, team))',
    replacement: 'if (team)',
    test: {
      file: 'test/features/thread/hidden-text.system.test.ts',
      title: 'a tool result stays hidden in the note after an edit',
    },
  },
  {
    title: 'hidden text: the conversation of a guard is separate',
    file: 'src/activities/delegation/call-matcher.ts',
    text: 'conversationName: `@',
    replacement: "conversationName: 'customer' || `@",
    test: {
      file: 'test/features/thread/hidden-text.system.test.ts',
      title: 'its agents read only the messages that the code has passed on to them',
    },
  },
  {
    title: 'hidden text: a conversation stays untrusted after a failed call',
    file: 'src/models/delegation/earlier-calls.ts',
    text: ' ?? notes.untrusted',
    replacement: '',
    test: {
      file: 'test/features/thread/hidden-text.system.test.ts',
      title: 'its write asks a person after a %s turn with untrusted text',
    },
  },
  {
    title: 'hidden text: a deletion removes the messages of a handoff',
    file: 'src/storage/thread/history-blocks.ts',
    text: 'putOwned(artifacts, content)',
    replacement: 'artifacts.put(content)',
    test: {
      file: 'test/features/thread/hidden-text.system.test.ts',
      title: 'a deletion removes the messages of a conversation and of a handoff',
    },
  },
  {
    title: 'a delegate that remembers untrusted text asks before a write',
    file: 'src/models/act.ts',
    text: 'if (earlier?.untrusted) ',
    replacement: 'if (earlier === null) ',
    test: {
      file: 'test/activities/run/remembering.system.test.ts',
      title: 'its write asks a person after an earlier call has read untrusted text',
    },
  },
  {
    title: 'a report names no undeclared tool',
    file: 'src/models/loop/count-calls.ts',
    text: 'declared.includes(toolName) && ',
    replacement: '',
    test: {
      file: 'test/activities/run/delegate-reports.system.test.ts',
      title: 'counts failed and refused writes across attempts, and names no undeclared tool',
    },
  },
  {
    title: 'a trusted delegate cannot forge a report',
    file: 'src/models/delegation/delegate-texts.ts',
    text: 'return markImitation(`agent ${name}`, short);',
    replacement: 'return short;',
    test: {
      file: 'test/activities/run/delegate-reports.system.test.ts',
      title: 'has marks around a trusted text that imitates a report',
    },
  },
  {
    title: 'a visitor cannot dismiss the questions of replaced turns',
    file: 'src/features/thread/http/send-message.ts',
    text: 'if (readOnly) return;',
    replacement: '',
    test: {
      file: 'test/features/thread/http/hidden-turns.system.test.ts',
      title: "a visitor leaves the question of a replaced turn open, and the owner's page dismisses it",
    },
  },
  {
    title: "a chat cannot check the approval of another chat's job",
    file: 'src/features/thread/http/check-request.ts',
    text: '.some((job) => job.task === task)) throw notAccepted();',
    replacement: '.some((job) => job.task === task)) void 0;',
    test: {
      file: 'test/features/job/http/page.system.test.ts',
      title: "a chat cannot check whether the approval of another chat's job was answered",
    },
  },
  {
    title: "a visitor does not get the owner's approvals and calls",
    file: 'src/features/thread/http/ask-page.ts',
    text: 'if (readOnly) return false;',
    replacement: '',
    test: {
      file: 'test/features/thread/http/authorize.system.test.ts',
      title:
        'a visitor follows an answer and loads its files, and leaves the approval and the call to the owner',
    },
  },
  {
    title: 'a connection to PostgreSQL on another host uses TLS by default',
    file: 'src/storage/postgres/optional-tls.ts',
    text: 'return !LOCAL.test(host);',
    replacement: "return !LOCAL.test(host) && host === '';",
    test: {
      file: 'test/storage/postgres/tls.system.test.ts',
      title: '%s with "%s" and PGSSLMODE %s uses TLS: %s',
    },
  },
  {
    title: "tenants: a step does not read an empty set in place of the team's entries",
    file: 'src/activities/crdt/tenant-view.ts',
    text: 'this.stop(notShared(name, tenant));',
    replacement: 'return;',
    test: {
      file: 'test/workflows/crdt/tenants.system.test.ts',
      title: 'the waiting step reads a copy, and other tenants still wait',
    },
  },
  {
    title: "a draft in the workbench's chat keeps its user",
    file: 'src/features/workbench/browser/chat/use-chat-scope.ts',
    text: '({ ...kept, tenant',
    replacement: '({ ...chooseScope(team, chat), tenant',
    test: {
      file: 'test/features/workbench/server/chat.system.test.ts',
      title: 'a draft keeps its context through Back and a reload, and the refund runs for it',
    },
  },
];

/** @type {Guard[]} */
const ENCRYPTION = [
  {
    title: 'record: a worker without the key is refused',
    file: 'src/workers/admission/admission.ts',
    text: 'compareKey(cadre, current, hasKey) ??',
    replacement: '',
    test: {
      file: 'test/client/team-record/store-and-key.system.test.ts',
      title: 'a worker with a key marks the team, which then refuses a worker without one',
    },
  },
  {
    title: 'record: a first worker without the key is refused after an encrypted task',
    file: 'src/workers/admission/admission.ts',
    text: '(await hasEncryptedTask(client, cadre))',
    replacement: 'false',
    test: {
      file: 'test/client/team-record/store-and-key.system.test.ts',
      title: 'a first worker without the key is refused if the latest task is encrypted',
    },
  },
  {
    title: 'record: a client without the key starts nothing',
    file: 'src/client/team-record/team-guard.ts',
    text: 'startWithDetails: intercept,',
    replacement: '',
    test: {
      file: 'test/client/team-record/store-and-key.system.test.ts',
      title: 'a client without the key writes nothing to Temporal or the store',
    },
  },
  {
    title: 'record: a client without the key stores nothing',
    file: 'src/client/team-record/team-guard.ts',
    text: 'if (layersOf(store).keyring === undefined) await this.checkKey();',
    replacement: '',
    test: {
      file: 'test/client/team-record/store-and-key.system.test.ts',
      title: 'a client without the key writes nothing to Temporal or the store',
    },
  },
  {
    title: 'opaque ids: a worker refuses an SDK without the list of activities',
    file: 'src/workers/checks/check-sdk-members.ts',
    text: 'listsActivities ? [] : [activityNames]',
    replacement: '[]',
    test: {
      file: 'test/workers/extensions/sdk-members.system.test.ts',
      title: 'a worker does not start if the list of activities that hides ids %s',
    },
  },
  {
    title: 'opaque ids: a worker with keys refuses an SDK that it cannot check',
    file: 'src/assembly/cadre-worker.ts',
    text: 'keyringOf(client) !== undefined || hasHooks',
    replacement: 'hasHooks',
    test: {
      file: 'test/workers/extensions/sdk-members.system.test.ts',
      title: 'a worker with %s does not start if the activator cannot be checked',
    },
  },
  {
    title: 'opaque ids: a workflow learns that its worker has keys',
    file: 'src/workflows/sdk-activator.ts',
    text: 'registeredActivityNames.has(name)',
    replacement: 'registeredActivityNames.has(`${name}?`)',
    test: {
      file: 'test/workers/extensions/encryption.system.test.ts',
      title: 'the database has no user text with keys, and clear histories stay readable',
    },
  },
  {
    title: 'require_auth refuses a server that omits its SCRAM proof',
    file: 'src/storage/postgres/login-guard.ts',
    text: "&& !this.hasServerProof ? 'none'",
    replacement: "&& false ? 'none'",
    test: {
      file: 'test/storage/postgres/login-guard.test.ts',
      title: 'require_auth refuses a server that begins SCRAM, and accepts the login without its proof',
    },
  },
  {
    title: 'an empty sslrootcert does not trust public authorities',
    file: 'src/storage/postgres/client-class.ts',
    text: "if (verifies === 'authority' && !ca)",
    replacement: 'if (false)',
    test: {
      file: 'test/storage/postgres/login-guard.test.ts',
      title: 'an empty sslrootcert is refused before the server gets a message',
    },
  },
  {
    title: 'board: a note is sent with the key of its worker',
    file: 'src/assembly/worker-activities.ts',
    text: 'new TemporalBoards(options.client,',
    replacement:
      'new TemporalBoards(new (options.client.constructor as any)({ connection: options.client.connection }),',
    test: {
      file: 'test/activities/board/features.system.test.ts',
      title: 'with a key, no history, answer of a query or stored file has a note',
    },
  },
];

/** @type {Guard[]} */
const ERASURE = [
  {
    title: "delegation: a lead's stored calls belong to its task",
    file: 'src/activities/delegation/earlier-calls.ts',
    text: '(await store(artifacts, block, 0)) as ArtifactReference',
    replacement: 'await artifacts.put(Buffer.from(JSON.stringify(block)))',
    test: {
      file: 'test/features/deletion/stored-calls.system.test.ts',
      title: 'the stored calls of a lead in code are encrypted, and go with their task',
    },
  },
  {
    title: 'record: a client does not erase in another store',
    file: 'src/assembly/cadre-client.ts',
    text: 'this.guard?.guardStore(artifacts) ?? artifacts',
    replacement: 'artifacts',
    test: {
      file: 'test/client/team-record/store-and-key.system.test.ts',
      title: 'a client with another store cannot use it, but can cancel a task',
    },
  },
  {
    title: 'record: an older client does not erase',
    file: 'src/assembly/cadre-client.ts',
    text: 'if (!options?.preview) await this.guard?.checkDeletion();',
    replacement: '',
    test: {
      file: 'test/client/team-record/generation.system.test.ts',
      title: 'a newer record refuses the deletions of a client, but not their previews',
    },
  },
  {
    title: 'traces: the pictures of tools stay out of spans, which no deletion reaches',
    file: 'src/models/call/chat-trace.ts',
    text: 'omitFiles(part.output)',
    replacement: '(void omitFiles, part.output)',
    test: {
      file: 'test/workers/telemetry/content.test.ts',
      title: 'messages have only the type of a picture from %s',
    },
  },
  {
    title: 'knowledge: a collection drops no entry by default',
    file: 'src/core/crdt/replicas/replica-state.ts',
    text: 'return keepsEntries ? undefined : maxEntries;',
    replacement: 'return maxEntries;',
    test: { file: 'test/core/crdt/replicas/replica-state.test.ts', title: 'has %s' },
  },
  {
    title: 'knowledge: a task at its budget does not lose the entries that a full replica refuses',
    file: 'src/core/crdt/saving/memory.ts',
    text: ' || mayContinue === true',
    replacement: '',
    test: {
      file: 'test/workflows/crdt/saves.system.test.ts',
      title:
        'the task fails and is undone, one past its pivot or at its budget waits, and only the large row of a batch fails',
    },
  },
  {
    title: 'knowledge: a save keeps the values of concurrent tasks',
    file: 'src/core/crdt/replaceable.ts',
    text: 'saved[2] > until',
    replacement: 'false',
    test: { file: 'test/workflows/crdt/causes.system.test.ts', title: 'if another task saves while one %s' },
  },
  {
    title: 'knowledge: a second try does not see undone work',
    file: 'src/activities/crdt/seen-changes.ts',
    text: '.filter(({ at }) => !undone.has(at))',
    replacement: '',
    test: { file: 'test/workflows/crdt/causes.system.test.ts', title: 'a second try %s' },
  },
  {
    title: 'a fork brings back no value of a deleted user',
    file: 'src/activities/crdt/task-knowledge.ts',
    text: '({ ...step, lastWrite })',
    replacement: '({ ...step, lastWrite, deletedAt: own[0]?.deletedAt as number })',
    test: {
      file: 'test/workflows/crdt/causes.system.test.ts',
      title: "a fork does not save a reused delegate's value for a user who was deleted since",
    },
  },
  {
    title: "a caller's notes about a deleted user do not reach its delegates",
    file: 'src/activities/crdt/seen-changes.ts',
    text: 'chains.filter((chain) => chain.deletedAt === deletedAt)',
    replacement: 'chains',
    test: {
      file: 'test/workflows/crdt/causes.system.test.ts',
      title: "%s does not see a lead's notes about a user who was deleted since",
    },
  },
  {
    title: 'a file that a model passes by name has an owner',
    file: 'src/models/file-names/named-request.ts',
    text: 'putOwned(artifacts, toBytes(data))',
    replacement: 'putOwned({ put: (content) => artifacts.put(content) }, toBytes(data))',
    test: {
      file: 'test/models/file-names/file-names.test.ts',
      title: 'a passed screenshot is stored with its task as the owner',
    },
  },
  {
    title: 'knowledge: the record of a callback keeps the values of users out of a history',
    file: 'src/activities/crdt/callback-changes.ts',
    text: 'users.length > 0 ? 0 : INLINE_BYTES',
    replacement: 'INLINE_BYTES',
    test: { file: 'test/activities/crdt/callback-changes.test.ts', title: 'has no value of a user' },
  },
  {
    title: 'knowledge: the erasure of a user refuses the recorded changes of a callback',
    file: 'src/activities/crdt/callback-changes.ts',
    text: 'recorder.learning.readUser(user)',
    replacement: 'user',
    test: {
      file: 'test/workflows/crdt/users.system.test.ts',
      title: 'a deletion refuses the change that a row has recorded in `once` before it',
    },
  },
  {
    title: 'tenants: a tenant does not read the knowledge of another',
    file: 'src/storage/knowledge/tenant-store.ts',
    text: 'digest(boundaryOf({ tenant }), 32)',
    replacement: 'digest(boundaryOf({}), 32)',
    test: {
      file: 'test/storage/knowledge/tenant-store.test.ts',
      title: 'two tenants have separate knowledge',
    },
  },
  {
    title: 'tenants: the team does not get the changes of a tenant',
    file: 'src/core/crdt/tenant-knowledge.ts',
    text: 'operation.isShared === true',
    replacement: 'operation.isShared !== undefined || true',
    test: {
      file: 'test/workflows/crdt/tenants.system.test.ts',
      title: 'the team and each tenant have their own knowledge, except for the shared names',
    },
  },
  {
    title: 'tenants: a copy to one tenant does not continue the tasks of another',
    file: 'src/client/crdt/migrate-knowledge.ts',
    text: 'isWaitForName(item.failure, name, tenants)',
    replacement: 'isWaitForName(item.failure, name, tenants.slice(0, 0))',
    test: {
      file: 'test/workflows/crdt/tenants.system.test.ts',
      title: 'a copy to one tenant leaves the tasks of the others waiting',
    },
  },
  {
    title: 'tenants: a step does not read an empty set in place of earlier entries',
    file: 'src/activities/crdt/tenant-view.ts',
    text: 'this.stop(notMigrated(name, this.tenant));',
    replacement: 'return undefined;',
    test: {
      file: 'test/workflows/crdt/tenants.system.test.ts',
      title: 'a step that reads them waits, even if it catches the error, and continues with their copy',
    },
  },
  {
    title: 'tenants: a repeated save counts once',
    file: 'src/storage/knowledge/delta-store.ts',
    text: '(await this.listIds(generation)).includes(id)',
    replacement: '(await this.listIds(generation)).includes(write.id)',
    test: {
      file: 'test/storage/knowledge/tenant-store.test.ts',
      title: 'a repeated save counts once, also after hundreds of other saves',
    },
  },
  {
    title: 'tenants: a deletion removes the earlier versions of the knowledge',
    file: 'src/storage/knowledge/delta-store.ts',
    text: 'if (generation < current) await this.erase(generation);',
    replacement: 'if (generation < current) await this.remove(generation);',
    test: {
      file: 'test/storage/knowledge/tenant-store.test.ts',
      title: 'a deletion removes all versions',
    },
  },
  {
    title: 'knowledge: the preview of --clear removes nothing',
    file: 'src/client/crdt/clear-collection.ts',
    text: 'if (options.dryRun !== true) await',
    replacement: 'await',
    test: {
      file: 'test/client/crdt/clear-collection.test.ts',
      title: 'a dry run counts the entries of all replicas, and removes nothing',
    },
  },
  {
    title: 'knowledge: cleared entries do not return from another replica',
    file: 'src/core/crdt/clearing.ts',
    text: 'replicas.flatMap(',
    replacement: 'replicas.slice(0, 1).flatMap(',
    test: {
      file: 'test/core/crdt/clearing.test.ts',
      title: 'a cleared %s stays empty after merges with old replicas, and keeps new writes',
    },
  },
  {
    title: 'a delegate that remembers keeps its conversation out of the history',
    file: 'src/models/delegation/earlier-calls.ts',
    text: 'calls, 0, ',
    replacement: 'calls, 9000, ',
    test: {
      file: 'test/activities/run/remembering.system.test.ts',
      title: 'its conversation stays out of the history, and a deletion removes it',
    },
  },
  {
    title: 'an age in months is not read as minutes',
    file: 'src/core/time/when.ts',
    text: 'if (AMBIGUOUS_UNIT.test(text))',
    replacement: 'if (false)',
    test: { file: 'test/core/when.test.ts', title: 'the unit M is refused in any spelling' },
  },
  {
    title: 'an erasure does not claim tenants that it cannot search',
    file: 'src/features/deletion/client/erase.ts',
    text: 'if (allTenants && tenants.every((one) => one === undefined))',
    replacement: 'if (false)',
    test: {
      file: 'test/features/deletion/erase.system.test.ts',
      title:
        'an erasure refuses to search all tenants if no thread names one, and reports those that it searched',
    },
  },
  {
    title: 'a deletion finds all resumes and forks of a chain with gaps',
    file: 'src/features/deletion/client/catalog.ts',
    text: 'return isAlone ? runs : this.relatives(id);',
    replacement: 'return runs;',
    test: {
      file: 'test/features/deletion/catalog.test.ts',
      title: 'expired resumes and forks do not hide the later ones',
    },
  },
  {
    title: 'a deletion finds the late resumes of an expired task',
    file: 'src/features/deletion/client/catalog.ts',
    text: 'if (runs.length === 0 && !hasCompleted)',
    replacement: 'if (false)',
    test: {
      file: 'test/features/deletion/catalog.test.ts',
      title: 'an expired task is searched by prefix unless it has completed',
    },
  },
  {
    title: 'a batch does not run again after another team has taken its id',
    file: 'src/features/batch/client/earlier-ids/find-by-content-id.ts',
    text: 'if ((await index.recordsOf(id)).length === 0) return undefined;',
    replacement: 'if (true) return undefined;',
    test: {
      file: 'test/features/batch/batch-update.system.test.ts',
      title: 'rows do not run again if another team has taken the id of their expired batch',
    },
  },
  {
    title: 'the preview of an erasure deletes no memory',
    file: 'src/features/deletion/client/erase.ts',
    text: 'if (this.options.preview) return;',
    replacement: '',
    test: {
      file: 'test/features/deletion/erase.system.test.ts',
      title: 'a preview lists a named memory, and deletes nothing',
    },
  },
  {
    title: 'an unfinished erasure fails',
    file: 'src/features/deletion/client/erase.ts',
    text: 'if (options.preview || failed.length === 0) return erasure;',
    replacement: 'return erasure;',
    test: {
      file: 'test/features/deletion/erase.system.test.ts',
      title: 'a compensation that needs a person leaves only its thread, marked, until a repeat',
    },
  },
  {
    title: "erasure: a deleted batch leaves its task's list of batches",
    file: 'src/features/deletion/client/survey.ts',
    text: 'folders.unshift(...listed);',
    replacement: 'folders.unshift(...[...listed].slice(0, 0));',
    test: {
      file: 'test/features/batch/repeated-rows.system.test.ts',
      title: 'the list keeps 100 batches, and a deletion removes a batch with its fingerprints',
    },
  },
  {
    title: 'a worker with another store does not replace a deleted record',
    file: 'src/workers/admission/admission.ts',
    text: 'if (current?.store === undefined) await refuseOtherStores(',
    replacement: "if (current?.store === '') await refuseOtherStores(",
    test: {
      file: 'test/client/team-record/store-and-key.system.test.ts',
      title: 'only a worker with the store of the running one replaces a deleted record',
    },
  },
  {
    title: 'tenants: a slow save does not restore a deleted tenant',
    file: 'src/storage/knowledge/delta-store.ts',
    text: 'head.deletedAt !== deletedAt;',
    replacement: 'head.deletedAt === -1;',
    test: {
      file: 'test/activities/crdt/late-writers.test.ts',
      title: 'a slow snapshot does not restore deleted values',
    },
  },
  {
    title: 'tenants: a function may remove a save after the deletion of its tenant',
    file: 'src/features/lambda/cli/stack/stack-template.ts',
    text: "'tenant-knowledge/', ",
    replacement: '',
    test: {
      file: 'test/activities/crdt/late-writers.test.ts',
      title: 'the role of a function lets a save remove what it has written after a deletion',
    },
  },
  {
    title: 'tenants: the cache does not serve deleted knowledge',
    file: 'src/storage/knowledge/tenant-store.ts',
    text: 'if (numberOf(head) === 0) return true;',
    replacement: 'if (numberOf(head) >= 0) return true;',
    test: {
      file: 'test/storage/knowledge/shared-versions.test.ts',
      title: 'the cache does not serve a large version after its deletion',
    },
  },
];

/** @type {Guard[]} */
const EFFECTS = [
  {
    title: 'answer: a repeated command does not retry an uncertain effect again',
    file: 'src/cli/commands/answer.ts',
    text: "answer === 'retry' && flags.hash === undefined",
    replacement: "answer === 'retry' && flags.hash === ''",
    test: {
      file: 'test/cli/task/inbox.system.test.ts',
      title:
        'an uncertain effect is retried only by its card, and a repeated command does not retry it again',
    },
  },
  {
    title: 'a tool that forbids its replay is refused',
    file: 'src/models/loop/sdk-settings.ts',
    text: "replay === 'never'",
    replacement: "replay === 'other'",
    test: {
      file: 'test/models/sdk-agent/guards.test.ts',
      title: 'a tool that must never be replayed is refused, and one that may be runs',
    },
  },
  {
    title: 'the workbench ignores a click on a button that has moved under the pointer',
    file: 'src/features/workbench/browser/data/pointer-aim.ts',
    text: 'aim.target !== target',
    replacement: 'false',
    test: {
      file: 'test/features/workbench/server/chat.system.test.ts',
      title: 'a button that has moved under the pointer takes no click, and a double click counts once',
    },
  },
  {
    title: 'the workbench counts a double click once',
    file: 'src/features/workbench/browser/data/pointer-aim.ts',
    text: 'event.detail > 1',
    replacement: 'false',
    test: {
      file: 'test/features/workbench/server/chat.system.test.ts',
      title: 'a button that has moved under the pointer takes no click, and a double click counts once',
    },
  },
  {
    title: 'the workbench starts one task for a repeated request',
    file: 'src/features/workbench/server/team-api.ts',
    text: 'const id = idempotencyKey ?',
    replacement: 'const id = false ?',
    test: {
      file: 'test/features/workbench/server/chat.system.test.ts',
      title: 'a start whose response is lost starts one task, also after a restart of the server',
    },
  },
  {
    title: 'the workbench answers a repeated request without running it',
    file: 'src/features/workbench/server/idempotency.ts',
    text: 'if (kept !== undefined) return kept;',
    replacement: '',
    test: {
      file: 'test/features/workbench/server/chat.system.test.ts',
      title: 'a fork whose response is lost starts one task',
    },
  },
  {
    title: 'the workbench sends a repeated message once',
    file: 'src/features/workbench/server/idempotency.ts',
    text: '{ id: inputHash(request) }',
    replacement: '{}',
    test: {
      file: 'test/features/workbench/server/chat.system.test.ts',
      title: 'equal messages with one key count once',
    },
  },
  {
    title: 'a form of the workbench drops no unreadable limit',
    file: 'src/features/workbench/browser/parts/action.tsx',
    text: 'checkFields(button);',
    replacement: '',
    test: {
      file: 'test/features/workbench/server/chat.system.test.ts',
      title: 'a form refuses a number that it cannot read, and keeps a text that was emptied',
    },
  },
  {
    title: "the workbench's choice to undo survives navigation",
    file: 'src/features/workbench/browser/chat/chat-view.tsx',
    text: "localStorage.getItem(undoKey) === 'true'",
    replacement: 'false',
    test: {
      file: 'test/features/workbench/server/chat.system.test.ts',
      title: 'a new answer says whether old effects stay, and the choice to undo survives navigation',
    },
  },
  {
    title: 'the workbench shows the failed undo of a stopped turn',
    file: 'src/features/workbench/server/team-threads.ts',
    text: "(item.kind === 'parked' && item.undoing)",
    replacement: 'false',
    test: {
      file: 'test/features/workbench/server/chat.system.test.ts',
      title: 'the failed undo of a stopped turn shows in its chat, its thread and the list of threads',
    },
  },
  {
    title: 'a missing object fails the condition of a write to the ledger',
    file: 'src/storage/s3/s3-bucket.ts',
    text: "&& 'if-match' in condition) return undefined;",
    replacement: "&& 'if-match' in condition) throw new Error('404');",
    test: {
      file: 'test/storage/s3-ledger.test.ts',
      title: 'the next effect restores an outcome if its process has %s',
    },
  },
  {
    title: 'a ledger keeps the outcomes that it has seen, to write them back after a restore',
    file: 'src/storage/ledger/versioned-ledger.ts',
    text: 'this.remember(action, { record, revision: undefined });',
    replacement: 'this.known.delete(action);',
    test: {
      file: 'test/storage/s3-ledger.test.ts',
      title: 'the next effect restores an outcome if its process has %s',
    },
  },
  {
    title: 'a bucket that ignores conditional writes is refused',
    file: 'src/storage/s3/s3-check.ts',
    text: 'if (ignored.length === 0) return [];',
    replacement: 'if (ignored.length >= 0) return [];',
    test: {
      file: 'test/storage/s3-check.test.ts',
      title: 'a bucket that ignores the conditions that its store needs is refused',
    },
  },
  {
    title: 'a bucket that refuses a correct If-Match is refused',
    file: 'src/storage/s3/s3-bucket.ts',
    text: "=== version) throw this.refusedCondition('If-Match');",
    replacement: '=== version) return ignored;',
    test: {
      file: 'test/storage/s3-check.test.ts',
      title: 'a bucket that answers a correct %s with %d is refused',
    },
  },
  {
    title: 'fileTools leaves a file untouched that it cannot decode',
    file: 'src/models/tools/file-tools.ts',
    text: 'if (before !== undefined) await refuseUndecodable(target, path, encoding);',
    replacement: 'if (false) await refuseUndecodable(target, path, encoding);',
    test: {
      file: 'test/models/tools/file-tools.system.test.ts',
      title: 'leaves a file untouched that cannot be decoded, and says why',
    },
  },
  {
    title: 'MCP: an interrupted write waits for a person',
    file: 'src/models/gate/unknown-outcome-rule.ts',
    text: 'if (isInterrupted) return',
    replacement: 'if (isInterrupted && !hasBegun) return',
    test: {
      file: 'test/models/mcp/mcp-unknown-outcome.system.test.ts',
      title: 'an interrupted write waits for a person, and each retry allows one more try',
    },
  },
  {
    title: 'MCP: an equal write after an unanswered one asks a person',
    file: 'src/models/mcp/call-mcp-tool.ts',
    text: 'error instanceof Unanswered &&',
    replacement: 'error instanceof Unanswered && signal.aborted &&',
    test: {
      file: 'test/models/mcp/mcp-unknown-outcome.system.test.ts',
      title: 'an equal write after %s asks a person',
    },
  },
  {
    title: 'record: a worker with another store is refused',
    file: 'src/workers/admission/admission.ts',
    text: '(await compareStore(cadre, current, artifacts))',
    replacement: 'undefined',
    test: {
      file: 'test/client/team-record/store-and-key.system.test.ts',
      title: 'a worker with another store is refused and writes nothing, and one with a copy starts',
    },
  },
  {
    title: 'record: a first worker refuses a store without the chats of its team',
    file: 'src/workers/admission/admission.ts',
    text: 'await findLostChats(client, cadre, artifacts)',
    replacement: 'undefined',
    test: {
      file: 'test/client/team-record/store-and-key.system.test.ts',
      title: 'a first worker is refused if Temporal lists chats that its store lacks',
    },
  },
  {
    title: 'record: a worker refuses the default folder with a remote Temporal',
    file: 'src/assembly/cadre-worker.ts',
    text: 'if (usesRecord) refuseDefaultFolder(options.artifacts, address);',
    replacement: '',
    test: {
      file: 'test/client/team-record/store-and-key.system.test.ts',
      title: 'a worker refuses the default folder if Temporal is on another machine',
    },
  },
  {
    title: 'record: a new worker waits for the older worker of a pool',
    file: 'src/client/deployment/active-workers.ts',
    text: 'this.pools.map((pool) => poolQueue(cadre, pool))',
    replacement: 'this.pools.map(() => taskQueue(cadre))',
    test: {
      file: 'test/client/team-record/generation.system.test.ts',
      title: 'a new worker reports ready, and polls only after the older worker of a pool has ended',
    },
  },
  {
    title: 'record: an older worker is refused',
    file: 'src/workers/admission/admission.ts',
    text: 'compareGeneration(cadre, current)',
    replacement: 'undefined',
    test: {
      file: 'test/client/team-record/generation.system.test.ts',
      title: 'a newer record refuses a worker until an adoption, which then waits for the newer workers',
    },
  },
  {
    title: 'dead worker: a write waits for the commit that removes its note',
    file: 'src/workers/deaths/database-notes.ts',
    text: 'await this.enqueue(() => this.withdraw(note));',
    replacement: 'void this.enqueue(() => this.withdraw(note)).catch(() => undefined);',
    test: {
      file: 'test/workers/lock-watch.system.test.ts',
      title: 'a removal resolves only after its commit',
    },
  },
  {
    title: 'dead worker: no write begins after a watcher has taken its note',
    file: 'src/workers/deaths/database-notes.ts',
    text: 'note.isTaken = isTaken;',
    replacement: 'note.isTaken = false && isTaken;',
    test: {
      file: 'test/workers/lock-watch.system.test.ts',
      title: 'the removal of a note that a watcher has taken rejects',
    },
  },
  {
    title: 'dead worker: the notes in the database are encrypted',
    file: 'src/workers/deaths/database-notes.ts',
    text: 'this.keyring?.seal(content, recordContext(path)) ?? content',
    replacement: 'path ? content : content',
    test: {
      file: 'test/workers/lock-watch.system.test.ts',
      title: 'the notes of a team with a key are encrypted',
    },
  },
  {
    title: 'dead worker: a watcher with a broken connection waits',
    file: 'src/workers/deaths/lock-watch.ts',
    text: 'this.failures > 0',
    replacement: 'this.failures < 0',
    test: {
      file: 'test/workers/lock-watch.system.test.ts',
      title: 'a watcher whose connection has broken takes no worker for dead',
    },
  },
  {
    title: 'dead worker: a note from before a restart or failover proves nothing',
    file: 'src/storage/postgres/lock-session.ts',
    text: 'starts_with(path, $4)',
    replacement: '(starts_with(path, $4) OR true)',
    test: {
      file: 'test/workers/lock-watch.system.test.ts',
      title: 'a note from before a restart proves nothing to a new watcher, which deletes it later',
    },
  },
  {
    title: 'dead worker: an idle session keeps its lock',
    file: 'src/storage/postgres/lock-session.ts',
    text: "('idle_session_timeout', '0'), ",
    replacement: '',
    test: {
      file: 'test/workers/lock-watch.system.test.ts',
      title: 'a silent worker keeps its lock, also with `idle_session_timeout`',
    },
  },
  {
    title: 'dead worker: a pooler gets no lock',
    file: 'src/storage/postgres/lock-session.ts',
    text: 'if (await isPooled(client)) return false;',
    replacement: 'await isPooled(client);',
    test: {
      file: 'test/workers/lock-watch.system.test.ts',
      title: 'a worker behind a pooler stores no note, and `cadre doctor` says so',
    },
  },
  {
    title: 'dead worker: a worker that cannot log in keeps its calls',
    file: 'src/workers/deaths/death-watches.ts',
    text: 'mayBeCutOff: true',
    replacement: 'mayBeCutOff: false',
    test: {
      file: 'test/workers/killed-pod.system.test.ts',
      title: 'a worker that cannot log in for a while repeats no call and no write',
    },
  },
  {
    title: 'dead worker: `once` waits for the removal of its note',
    file: 'src/activities/attempt/attempt-note.ts',
    text: 'await this.beginEffect();',
    replacement: 'void this.beginEffect();',
    test: { file: 'test/activities/attempt-note.test.ts', title: '%s waits for a slow removal of the note' },
  },
  {
    title: 'dead worker: a write tool waits for the removal of its note',
    file: 'src/activities/attempt/call-gate.ts',
    text: 'prepare?.()?.then(confirm) ?? confirm()',
    replacement: '(void prepare?.()?.catch(() => undefined), confirm())',
    test: { file: 'test/activities/attempt-note.test.ts', title: '%s waits for a slow removal of the note' },
  },
  {
    title: 'dead worker: the removal of a note waits during an outage',
    file: 'src/activities/attempt/attempt.ts',
    text: "stores.storeRetries?.run('ArtifactsUnavailable', remove) ?? remove()",
    replacement: 'remove()',
    test: {
      file: 'test/activities/attempt-note.test.ts',
      title: '%s waits for a store that is down during the removal',
    },
  },
  {
    title: 'dead worker: a caught refusal of a write is not recorded',
    file: 'src/activities/calls/recorded-calls.ts',
    text: "if (call.kind === 'tool') this.options.note?.throwIfRefused();",
    replacement: '',
    test: {
      file: 'test/activities/attempt-note.test.ts',
      title: '%s runs in the next attempt if another worker has taken the note',
    },
  },
  {
    title: 'dead worker: an open write keeps its timeout',
    file: 'src/activities/calls/recorded-calls.ts',
    text: '() => note?.beginEffect()',
    replacement: '() => void note',
    test: {
      file: 'test/activities/attempt-note.test.ts',
      title: 'an attempt has no note during %s',
    },
  },
  {
    title: 'dead worker: a write that threw keeps its timeout',
    file: 'src/activities/calls/recorded-calls.ts',
    text: "writes && findEffectOutcome(classifyCall(record)) !== 'threw'",
    replacement: 'writes',
    test: {
      file: 'test/activities/attempt-note.test.ts',
      title: 'the note does not return after an error of %s',
    },
  },
  {
    title: 'dead worker: an open `once` keeps its timeout',
    file: 'src/activities/attempt/attempt-context.ts',
    text: 'worker.note?.runEffect(effect) ?? effect()',
    replacement: 'effect()',
    test: {
      file: 'test/activities/attempt-note.test.ts',
      title: 'an attempt has no note during %s',
    },
  },
  {
    title: 'dead worker: hooks and hosted writes keep their timeout',
    file: 'src/models/act.ts',
    text: 'attempt.step?.attempt.note?.beginEffect();',
    replacement: 'void attempt;',
    test: {
      file: 'test/activities/attempt-note.test.ts',
      title: 'a ToolLoopAgent with %s has %i notes',
    },
  },
  {
    title: 'dead worker: code agents and tool steps keep their timeout',
    file: 'src/activities/attempt/attempt-note.ts',
    text: '!recordsAllWork(agent)',
    replacement: 'false',
    test: {
      file: 'test/activities/attempt-note.test.ts',
      title: '%s keeps its timeout',
    },
  },
  {
    title: 'dead worker: commands keep their timeout',
    file: 'src/activities/attempt/attempt-note.ts',
    text: 'hasWorkspace(agent)',
    replacement: 'false',
    test: {
      file: 'test/activities/attempt-note.test.ts',
      title: '%s keeps its timeout',
    },
  },
  {
    title: 'dead worker: compensations keep their timeout',
    file: 'src/activities/attempt/attempt-note.ts',
    text: "envelope.kind !== 'act'",
    replacement: 'false',
    test: {
      file: 'test/activities/attempt-note.test.ts',
      title: '%s keeps its timeout',
    },
  },
  {
    title: 'dead worker: a last attempt keeps its timeout',
    file: 'src/activities/attempt/attempt-note.ts',
    text: '?? 0) <= 1',
    replacement: '?? 0) < 1',
    test: {
      file: 'test/activities/attempt-note.test.ts',
      title: '%s keeps its timeout',
    },
  },
  {
    title: 'dead worker: a series of kills leaves an attempt',
    file: 'src/activities/attempt/attempt-note.ts',
    text: 'attempt > 1',
    replacement: 'attempt > 9',
    test: {
      file: 'test/activities/attempt-note.test.ts',
      title: '%s keeps its timeout',
    },
  },
  {
    title: 'dead worker: rows keep their timeout',
    file: 'src/activities/local-run/work.ts',
    text: 'address: undefined,',
    replacement: '...{},',
    test: {
      file: 'test/activities/attempt-note.test.ts',
      title: 'a row does not note the activity in which it runs',
    },
  },
  {
    title: 'dead worker: a stall proves nothing',
    file: 'src/workers/deaths/death-watch.ts',
    text: 'resolve(codeOf(error))',
    replacement: "resolve('ECONNREFUSED')",
    test: {
      file: 'test/workers/death-watch.system.test.ts',
      title: 'a stalled worker is not taken for dead, even with a full backlog',
    },
  },
  {
    title: 'dead worker: a copied socket proves nothing',
    file: 'src/workers/deaths/worker-folders.ts',
    text: '!name.endsWith(this.readFingerprint(name))',
    replacement: 'false',
    test: {
      file: 'test/workers/death-watch.system.test.ts',
      title: 'a copy of a data folder proves no death',
    },
  },
  {
    title: 'dead worker: a network folder proves nothing',
    file: 'src/workers/deaths/worker-folders.ts',
    text: 'fs.statfsSync(root).type',
    replacement: 'LOCAL_FILE_SYSTEMS.ext4',
    test: {
      file: 'test/workers/death-watch.system.test.ts',
      title: 'a network file system gets no socket and no note',
    },
  },
  {
    title: 'the gate lets a stopping worker begin no call',
    file: 'src/activities/attempt/hand-back.ts',
    text: 'return lifetime === undefined || hasRecorded;',
    replacement: 'return false;',
    test: {
      file: 'test/client/deployment/call-gate.system.test.ts',
      title: 'hands %s back after the open call "%s", without using an attempt',
    },
  },
  {
    title: 'the gate lets nested calls begin',
    file: 'src/activities/attempt/call-gate.ts',
    text: 'this.running === 0',
    replacement: 'true',
    test: {
      file: 'test/client/deployment/call-gate.system.test.ts',
      title: 'lets an open tool make its nested calls',
    },
  },
  {
    title: 'the gate confirms a write tool',
    file: 'src/activities/calls/recorded-calls.ts',
    text: 'await gate?.confirmWrite(() => note?.beginEffect());',
    replacement: 'await note?.beginEffect();',
    test: {
      file: 'test/client/deployment/call-gate.system.test.ts',
      title: 'keeps a write tool from beginning, and the journal shows no write',
    },
  },
  {
    title: 'the gate marks a refused write as never begun',
    file: 'src/activities/calls/recorded-calls.ts',
    text: "(entry, 'neverBegun')",
    replacement: '(entry)',
    test: {
      file: 'test/client/deployment/call-gate.system.test.ts',
      title: 'keeps a write tool from beginning, and the journal shows no write',
    },
  },
  {
    title: 'the gate confirms an effect',
    file: 'src/activities/attempt/attempt-records.ts',
    text: 'confirm: () => this.gate.confirmWrite(),',
    replacement: '',
    test: {
      file: 'test/client/deployment/call-gate.system.test.ts',
      title: 'keeps an effect of %s from beginning',
    },
  },
  {
    title: 'early undo: a late one holds writes',
    file: 'src/core/saga/early-undo.ts',
    text: "return mayWrite(state, step) && !(rule === 'holdsWrites' && mayRunUntilWrite(state, step));",
    replacement: 'return false;',
    test: { file: 'test/activities/run/early-undo.system.test.ts', title: 'a late undo holds %s' },
  },
  {
    title: 'early undo: a late one holds the write of a model',
    file: 'src/activities/attempt/call-gate.ts',
    text: 'holdWrite?.();',
    replacement: '',
    test: {
      file: 'test/features/thread/http/dismiss.system.test.ts',
      title: 'runs until its next write after a failed undo, and then waits for an operator',
    },
  },
  {
    title: 'timed undo: a final failure is not tried again',
    file: 'src/core/saga/failed-undos.ts',
    text: 'return final !== true && needsPerson !== true && !others.includes(type);',
    replacement: 'return true;',
    test: { file: 'test/workflows/saga/timed-undos.system.test.ts', title: 'no timer follows %s' },
  },
  {
    title: 'timed undo: later work waits for a try that a person has overruled',
    file: 'src/workflows/saga/timed-undos.ts',
    text: 'return this.running !== undefined &&',
    replacement: 'return false &&',
    test: {
      file: 'test/workflows/saga/timed-undos.system.test.ts',
      title: 'after %s during a timed try, later work waits for that try',
    },
  },
  {
    title: 'a fork asks before it repeats a call of code',
    file: 'src/core/delegation/repeated-calls.ts',
    text: 'guardStandingEffects(state, guardFork(state, by, added))',
    replacement: 'guardFork(state, by, added)',
    test: {
      file: 'test/client/event-log/fork-calls.system.test.ts',
      title: 'asks before a step of %s that completed after its event',
    },
  },
  {
    title: 'a fork asks before it repeats a step of a plan',
    file: 'src/core/event-log/fork.ts',
    text: 'asks(step) && step.vote === undefined',
    replacement: 'false',
    test: {
      file: 'test/client/event-log/fork-calls.system.test.ts',
      title: 'asks before a step of %s that completed after its event',
    },
  },
  {
    title: 'a fork asks before a tool that ran after its event',
    file: 'src/core/event-log/fork.ts',
    text: '[original, latest].flatMap',
    replacement: '[original].flatMap',
    test: {
      file: 'test/client/event-log/fork-calls.system.test.ts',
      title: 'also asks before the tools that a model has used after its event',
    },
  },
  {
    title: 'early undo: a replacement reuses no undone work',
    file: 'src/core/event-log/fold/compensations.ts',
    text: 'withoutReuse(next, step))',
    replacement: 'next)',
    test: {
      file: 'test/activities/run/early-undo.system.test.ts',
      title: 'a replacement never reuses a delegate that is undone',
    },
  },
  {
    title: 'early undo: a fork reuses no undone work',
    file: 'src/core/event-log/undone.ts',
    text: '...listUndoneEarly(state), ',
    replacement: '',
    test: {
      file: 'test/activities/run/early-undo.system.test.ts',
      title: 'a fork does undone work again, and can undo it',
    },
  },
  {
    title: 'Temporal learns the result of a write soon',
    file: 'src/activities/attempt/heartbeat.ts',
    text: 'this.hasUnsentWrite || isUndisturbed',
    replacement: 'isUndisturbed',
    test: {
      file: 'test/activities/heartbeat.test.ts',
      title: 'the result of a write reaches Temporal at the next check',
    },
  },
  {
    title: 'a cancellation stops an attempt between its heartbeats',
    file: 'src/activities/attempt/is-undisturbed.ts',
    text: 'Number(own?.state) === STARTED',
    replacement: 'own !== undefined',
    test: {
      file: 'test/client/deployment/call-gate.system.test.ts',
      title: '%s reaches an attempt that sends no heartbeats',
    },
  },
  {
    title: 'a saved fact keeps the prompt cache of its chat',
    file: 'src/models/memory/chat-memory.ts',
    text: 'if (saved.length === 0) return request;',
    replacement: 'if (saved.length >= 0) return request;',
    test: {
      file: 'test/features/thread/saved-facts.system.test.ts',
      title: 'a random chat keeps its cache, and knows exactly the saved facts (seed %i)',
    },
  },
  {
    title: 'a broken stream runs no tool without arguments',
    file: 'src/models/streams/streamed.ts',
    text: '!lacksArguments && ',
    replacement: '',
    test: {
      file: 'test/models/providers/dialects.test.ts',
      title: 'is retried if it has %s',
    },
  },
  {
    title: 'a model agent reports its records before a write',
    file: 'src/activities/attempt/heartbeat.ts',
    text: "if (this.reporting !== 'atOnce' && this.confirmed !== this.details) this.sendRecords();",
    replacement: '',
    test: {
      file: 'test/activities/calls/agent-calls.test.ts',
      title: 'reports its records in one heartbeat before a write',
    },
  },
  {
    title: 'a deletion keeps the calls of a turn that waits for its user',
    file: 'src/features/deletion/client/delete-thread.ts',
    text: 'dismissWaiting(client, target.id, inventory)',
    replacement: 'listStopped(client, inventory)',
    test: {
      file: 'test/features/deletion/erase.system.test.ts',
      title: 'a waiting turn keeps its calls, a job is stopped, and a queued message never runs',
    },
  },
  {
    title: 'a team never adopts the batch of another team',
    file: 'src/features/batch/client/earlier-ids/find-by-content-id.ts',
    text: 'if (known === undefined || known.cadre === client.cadre) return known;',
    replacement: 'if (true) return known;',
    test: {
      file: 'test/features/batch/batch-update.system.test.ts',
      title: 'only its own team continues a batch with the default id of 0.4.0',
    },
  },
  {
    title: 'a team never adopts a batch of another team that its index lists',
    file: 'src/features/batch/client/batch-index.ts',
    text: 'known?.cadre === this.client.cadre ? known : undefined',
    replacement: 'known',
    test: {
      file: 'test/features/batch/batch-update.system.test.ts',
      title: 'only its own team continues a batch with the default id of 0.4.0',
    },
  },
  {
    title: 'a delegate that remembers forgets an undone turn',
    file: 'src/features/thread/worker/delegate-histories.ts',
    text: 'if (undone.includes(link.turn)) ',
    replacement: 'if (undone.length === 0) ',
    test: {
      file: 'test/activities/run/remembering.system.test.ts',
      title: 'it returns to the point before an undone turn',
    },
  },
  {
    title: 'code never gets the silence of a model as a success',
    file: 'src/models/act.ts',
    text: 'attempt.isReadByModel === true && ',
    replacement: '',
    test: { file: 'test/activities/run/delegate-reports.system.test.ts', title: 'fails if it %s' },
  },
  {
    title: 'an attempt stops if records of its calls are lost',
    file: 'src/activities/attempt/record-check.ts',
    text: 'if (found < calls)',
    replacement: 'if (false)',
    test: {
      file: 'test/activities/missing-records.test.ts',
      title: 'an attempt notes the %s of a killed attempt that it has only read',
    },
  },
  {
    title: 'the undo of a replaced agent spares its replacement',
    file: 'src/workflows/saga/unwinding.ts',
    text: "task.envelope(entry.step, 'undo', entry.agent)",
    replacement: "task.envelope(entry.step, 'undo')",
    test: {
      file: 'test/activities/run/replacement.system.test.ts',
      title: 'is undone alone if its undo is retried after the replacement has completed',
    },
  },
  {
    title: 'an equal write does not run twice',
    file: 'src/models/gate/write-rules.ts',
    text: 'if (hasBegun || !history?.isWrite || rights.repeatable) return undefined;',
    replacement: 'if (hasBegun || !history?.isWrite || rights) return undefined;',
    test: { file: 'test/models/gate/writes.system.test.ts', title: 'gets the first result in %s' },
  },
  {
    title: 'Regenerate does not repeat a write',
    file: 'src/models/thread/turn.ts',
    text: 'return this.start.replacedWrites ?? [];',
    replacement: 'return [];',
    test: {
      file: 'test/models/gate/writes.system.test.ts',
      title: 'does not run again after Regenerate, if %s makes it',
    },
  },
  {
    title: 'the second try of a write keeps its key',
    file: 'src/models/gate/writes.ts',
    text: 'return key ?? makeToolCallKey(idempotencyKey, id);',
    replacement: 'return makeToolCallKey(idempotencyKey, id);',
    test: { file: 'test/models/gate/writes.system.test.ts', title: 'keeps its idempotency key' },
  },
  {
    title: 'a delegate that has completed only some writes does not run again unasked',
    file: 'src/models/gate/gate.ts',
    text: '  guardPartialWork,',
    replacement: '',
    test: {
      file: 'test/models/gate/second-tries.test.ts',
      title: 'the next call of a delegate that %s',
    },
  },
  {
    title: 'a handoff passes on all writes, however many there are',
    file: 'src/models/gate/handed-history.ts',
    text: 'if (stored !== undefined) return load(artifacts, stored);',
    replacement: '',
    test: {
      file: 'test/models/gate/second-tries.test.ts',
      title: 'after a handoff, a write that %s has one effect',
    },
  },
  {
    title: 'a second try in another turn repeats no effect of `once` unasked',
    file: 'src/models/gate/inherited-writes.ts',
    text: ' && !recorded.hasUsedOnce',
    replacement: '',
    test: {
      file: 'test/models/gate/writes.system.test.ts',
      title: 'asks after Regenerate if it has used `once`',
    },
  },
  {
    title: 'a second try keeps its key after a handoff',
    file: 'src/models/gate/call-history.ts',
    text: 'key: isOfSameKind ? key : undefined,',
    replacement: 'key: isOfSameKind ? undefined : key,',
    test: {
      file: 'test/models/gate/sloppy-models.system.test.ts',
      title: 'a second try by %s keeps the idempotency key',
    },
  },
  {
    title: 'no call overtakes a write of its answer',
    file: 'src/models/gate/call-history.ts',
    text: 'this.source.parallelWrites !== true',
    replacement: 'this.source.parallelWrites === true',
    test: { file: 'test/models/gate/writes.system.test.ts', title: 'wait for the write in %s' },
  },
  {
    title: 'no write runs after a failed one of its answer',
    file: 'src/models/gate/gate.ts',
    text: '  refuseAfterFailure,',
    replacement: '',
    test: { file: 'test/models/gate/writes.system.test.ts', title: 'skip the writes after %s' },
  },
  {
    title: 'a no lasts',
    file: 'src/models/gate/gate.ts',
    text: '  refuseAfterNo,',
    replacement: '',
    test: { file: 'test/models/gate/writes.system.test.ts', title: 'in %j leads to %i questions' },
  },
  {
    title: 'a replacement asks before it repeats a write tool',
    file: 'src/models/gate/restart-rules.ts',
    text: "replaced && { kind: 'ask', reason: 'replacement', terms: MAY_REPEAT }",
    replacement: '(void replaced, undefined)',
    test: {
      file: 'test/activities/run/replacement.system.test.ts',
      title: 'asks a person before any other call',
    },
  },
  {
    title: 'a replacement asks before it repeats a delegate',
    file: 'src/core/delegation/repeated-calls.ts',
    text: 'if (state.assignments === undefined) return added;',
    replacement: 'if (state.plan) return added;',
    test: {
      file: 'test/activities/run/replacement.system.test.ts',
      title: 'asks a person before its replacement calls the same delegate with another input',
    },
  },
  {
    title: 'a replacement asks before it repeats an effect of once',
    file: 'src/activities/attempt/replaced-work.ts',
    text: "if (earlier.kind === 'fresh') continue;",
    replacement: 'if (earlier.kind) continue;',
    test: { file: 'test/activities/run/replacement.system.test.ts', title: 'asks a person, who answers %s' },
  },
  {
    title: 'a write that threw counts as an effect',
    file: 'src/core/delegation/classify-call.ts',
    text: "return 'threw';",
    replacement: 'return undefined;',
    test: { file: 'test/client/task/call-outcomes.test.ts', title: 'all readers agree on a call that %s' },
  },
  {
    title: 'a call of code asks after untrusted text',
    file: 'src/models/gate/trust-rule.ts',
    text: 'if (cause === undefined || hasBegun',
    replacement: 'if (cause !== null || hasBegun',
    test: { file: 'test/models/gate/code-delegates.test.ts', title: 'the call of %s %s' },
  },
  {
    title: 'fetchTool asks before it sends an address that a model wrote',
    file: 'src/models/gate/address-rule.ts',
    text: 'if (!hasNewAddress || hasBegun',
    replacement: 'if (hasNewAddress !== null || hasBegun',
    test: { file: 'test/models/gate/addresses.test.ts', title: 'the request of an address %s %s' },
  },
  {
    title: 'an agent in code asks before it takes over a call after untrusted text',
    file: 'src/activities/attempt/approve-replacement.ts',
    text: "if (answer === 'yes') return;",
    replacement: 'if (answer) return;',
    test: {
      file: 'test/models/gate/second-tries.test.ts',
      title: 'follows the answer %s',
    },
  },
  {
    title: "an address that a tool has built from a model's text is not known",
    file: 'src/models/tools/known-addresses.ts',
    text: "role === 'result' && isBuiltFrom(",
    replacement: "role === 'input' && isBuiltFrom(",
    test: {
      file: 'test/models/gate/addresses.test.ts',
      title: 'the request of an address %s %s',
    },
  },
  {
    title: 'a model with a built-in search writes only after a question',
    file: 'src/models/call/call-model.ts',
    text: 'if (mayHaveSearched ||',
    replacement: 'if (',
    test: {
      file: 'test/models/injection.test.ts',
      title: 'a write of a model that searches the web without reporting it does not run',
    },
  },
  {
    title: "a tool's echo does not make an address known",
    file: 'src/models/tools/known-addresses.ts',
    text: 'used.has(address) && !isEcho(address)',
    replacement: 'used.has(address) || isEcho(address)',
    test: { file: 'test/models/gate/addresses.test.ts', title: 'the request of an address %s %s' },
  },
  {
    title: 'a leader agent does not write after untrusted outputs',
    file: 'src/models/tools/trust.ts',
    text: 'if (output !== undefined) this.note',
    replacement: 'if (output === null) this.note',
    test: {
      file: 'test/activities/run/leader-trust.system.test.ts',
      title: 'the %s gets marks only around the untrusted output, and cannot write',
    },
  },
  {
    title: 'a completed task keeps the effect of a tool whose result is too deep',
    file: 'src/models/tools/tool-output.ts',
    text: "return { output: null, modelOutput: { type: 'text', value: RESULT_TOO_DEEP } };",
    replacement: 'throw new Error(RESULT_TOO_DEEP);',
    test: {
      file: 'test/models/tools/deep-results.test.ts',
      title: 'a task that has %s after a booking with a deep result has the effects %j',
    },
  },
  {
    title: 'the output of a replacement matches the called agent',
    file: 'src/activities/agent-activity.ts',
    text: 'if (called === undefined) return parsed;',
    replacement: 'if (agent) return parsed;',
    test: {
      file: 'test/activities/run/replacement.system.test.ts',
      title: 'fails the step if it does not match the schema of the called agent',
    },
  },
  {
    title: 'a call beyond max never starts',
    file: 'src/models/rules/call-counter.ts',
    text: '|| taken < max',
    replacement: '|| taken <= max',
    test: { file: 'test/models/rules/call-rules.test.ts', title: 'stops parallel and later calls of %s' },
  },
  {
    title: 'a lead reads the writes of a failed delegate',
    file: 'src/models/delegation/delegate-texts.ts',
    text: 'withReport(message, record)',
    replacement: 'message',
    test: {
      file: 'test/models/rules/account.test.ts',
      title: 'reads what was undone, what stays and what is unknown',
    },
  },
  {
    title: 'only wholly undone work frees a place under max',
    file: 'src/activities/delegation/add-accounts.ts',
    text: ' && isWhollyUndone(account)',
    replacement: '',
    test: {
      file: 'test/models/rules/account.test.ts',
      title: 'may not exceed max if %s stays',
    },
  },
  {
    title: 'a failure that may quote untrusted text is untrusted',
    file: 'src/core/task/find-authors.ts',
    text: 'if (hasFailed) return own ?? findAmongCalls(state, step);',
    replacement: 'if (hasFailed) return own;',
    test: {
      file: 'test/models/rules/account.test.ts',
      title: 'asks before a write if the failure may quote an untrusted agent',
    },
  },
  {
    title: 'a failed write counts towards max',
    file: 'src/models/rules/call-counter.ts',
    text: 'started: mayHaveEffect ? 0 : -1,',
    replacement: 'started: -1,',
    test: {
      file: 'test/models/rules/call-rules.test.ts',
      title: 'counts a failed call of %s, which may have had an effect',
    },
  },
  {
    title: 'the retry of a row counts the writes that have stayed',
    file: 'src/core/engine/requests.ts',
    text: 'leftovers: findLeftovers(state, step),',
    replacement: '',
    test: {
      file: 'test/models/rules/people-and-chats.system.test.ts',
      title: 'the retry of a row of %s after %j ends with one of each',
    },
  },
  {
    title: 'no answer counts before min is met',
    file: 'src/models/rules/rules-part.ts',
    text: 'counter.missing === 0',
    replacement: 'counter.missing >= 0',
    test: { file: 'test/models/rules/call-rules.test.ts', title: 'fails and undoes the step: %s' },
  },
  {
    title: 'no agent takes over a step whose work `check` has rejected',
    file: 'src/core/engine/step-failure.ts',
    text: "'WorkRejected',",
    replacement: '',
    test: {
      file: 'test/models/rules/warnings.test.ts',
      title: 'fails the step after an uncertain write, without another write, model call or agent',
    },
  },
  {
    title: 'handoffs have a limit',
    file: 'src/core/delegation/handoff-limits.ts',
    text: '>= LOWEST_HANDOFF_LIMIT',
    replacement: '>= Infinity',
    test: {
      file: 'test/models/loop/step-limits.test.ts',
      title: 'the 26th handoff fails the task with its cause, and the work is undone',
    },
  },
  {
    title: 'agents cannot pass a message around for long',
    file: 'src/core/delegation/handoff-limits.ts',
    text: 'idleCount + levels <= DEPTH_MAXIMUM',
    replacement: 'idleCount + levels <= Infinity',
    test: {
      file: 'test/models/loop/step-limits.test.ts',
      title: '%i agents that only pass a message on must answer after five handoffs',
    },
  },
  {
    title: 'a page sees the activity of a delegate only with its option',
    file: 'src/core/thread/delegate-activity.ts',
    text: 'if (!showsActivity) return;',
    replacement: 'void showsActivity;',
    test: {
      file: 'test/features/thread/http/chat.system.test.ts',
      title: 'parallel delegates have separate parts, and one without the option has none',
    },
  },
  {
    title: 'the JSON of a message has no context',
    file: 'src/core/thread/message.ts',
    text: 'value, writable: true,',
    replacement: 'value, enumerable: true, writable: true,',
    test: {
      file: 'test/features/thread/http/chat.system.test.ts',
      title: 'the context of a stored answer is readable, but not in its JSON',
    },
  },
  {
    title: 'no handoff starts before min is met',
    file: 'src/models/gate/calls-rule.ts',
    text: "if (missing === '' || hasBegun) return undefined;",
    replacement: 'if (kind) return undefined;',
    test: { file: 'test/models/rules/call-rules.test.ts', title: 'does not start before min is met' },
  },
  {
    title: 'no agent takes over after the refusal of a required call',
    file: 'src/core/engine/step-failure.ts',
    text: "'RequiredCallRefused',",
    replacement: '',
    test: {
      file: 'test/models/rules/people-and-chats.system.test.ts',
      title: 'a refused required call ends %s without another question or agent',
    },
  },
  {
    title: 'no parallel call asks after the refusal of a required call',
    file: 'src/models/tools/tool-questions.ts',
    text: 'tools.throwIfOutOfReach?.();',
    replacement: '',
    test: {
      file: 'test/models/rules/people-and-chats.system.test.ts',
      title: 'a refused required call ends %s without another question or agent',
    },
  },
  {
    title: 'board: a post does not hold an effect until its worker has stopped',
    file: 'src/assembly/worker-activities.ts',
    text: 'new TemporalBoards(options.client, options.stopping)',
    replacement: 'new TemporalBoards(options.client, new (globalThis as any).AbortController().signal)',
    test: {
      file: 'test/activities/board/crashes.system.test.ts',
      title: 'a step can post while its only worker stops',
    },
  },
  {
    title: 'race: a call that has won a race is not undone',
    file: 'src/activities/run/bursts.ts',
    text: 'this.decided.has(promise) && !this.winners.has(promise)',
    replacement: 'this.decided.has(promise)',
    test: {
      file: 'test/testing/stopped-calls.test.ts',
      title: 'stays if it %s',
    },
  },
  {
    title: 'stop: a stopped call is undone before the next step',
    file: 'src/core/saga/failed-work.ts',
    text: 'if (call === undefined || call.spare) return false;',
    replacement: 'return false;',
    test: {
      file: 'test/testing/stopped-calls.test.ts',
      title: 'rejects, is not replaced, and is undone before the next step',
    },
  },
  {
    title: 'stop: a call after the pivot is not stopped',
    file: 'src/core/delegation/stop-requests.ts',
    text: 'return mustComplete(state) || chain.some(',
    replacement: 'return chain.some(',
    test: {
      file: 'test/testing/stopped-calls.test.ts',
      title: 'continues after the pivot',
    },
  },
  {
    title: 'stop: a misspelt option does not cancel the whole task',
    file: 'src/client/task/cancel-options.ts',
    text: "refuseUnknownOptions<CancelOptions>('task.cancel', options, { step: true });",
    replacement: '',
    test: {
      file: 'test/activities/run/interruptions.system.test.ts',
      title: 'refuses wrong arguments, a pivot and the steps after it, and changes nothing',
    },
  },
  {
    title: 'refusal: a cut-off row does not run',
    file: 'src/features/batch/client/rows/table.ts',
    text: 'cutOff = line;',
    replacement: 'cutOff = undefined;',
    test: {
      file: 'test/features/batch/client/batch-rows.system.test.ts',
      title: '%s with %j is refused with the place',
    },
  },
  {
    title: 'refusal: the rows of a second sheet are not dropped',
    file: 'src/features/batch/client/rows/workbook-records.ts',
    text: 'if (same.length === 0) return;',
    replacement: 'if (same.length >= 0) return;',
    test: {
      file: 'test/features/batch/client/batch-rows.system.test.ts',
      title: 'sheets with the same header are refused, unless one is selected',
    },
  },
  {
    title: 'refusal: a renamed file does not repeat writes',
    file: 'src/features/batch/worker/refuse-repeated-writes.ts',
    text: 'if (!mayWrite(team, agent)) return;',
    replacement: 'if (mayWrite(team, agent)) return;',
    test: {
      file: 'test/features/batch/repeated-rows.system.test.ts',
      title: 'a renamed file does not pay its rows again, unless it has a new id',
    },
  },
  {
    title: 'refusal: a new batch is compared with those of 0.8.0',
    file: 'src/features/batch/client/recent-batches.ts',
    text: 'await recent.addUnlisted();',
    replacement: 'if (!client) await recent.addUnlisted();',
    test: {
      file: 'test/features/batch/repeated-rows.system.test.ts',
      title: 'the batches of 0.8.0 are found, also with their own id and no file',
    },
  },
  {
    title: 'refusal: a worker checks the columns of a table',
    file: 'src/features/batch/worker/row-planner.ts',
    text: 'if (fromTable) checkColumns(',
    replacement: 'if (fromTable && !task) checkColumns(',
    test: {
      file: 'test/features/batch/repeated-rows.system.test.ts',
      title: 'a client does not run rows with a misspelt name',
    },
  },
  {
    title: 'effect: a test under Vitest loads no second copy of the project',
    file: 'src/testing/local-task/load-test-config.ts',
    text: "process.env['VITEST']",
    replacement: "process.env['NO_VITEST']",
    test: {
      file: 'test/testing/start-checks.test.ts',
      title: 'under Vitest, the configuration must be imported',
    },
  },
  {
    title: 'effect: a test under Jest gets its mocks',
    file: 'src/testing/local-task/load-test-config.ts',
    text: 'if (isInJest()) return',
    replacement: 'if (isInJest() && !file) return',
    test: {
      file: 'test/testing/start-checks.test.ts',
      title: 'under Jest, a configuration that the test has not imported gets its mocks',
    },
  },
  {
    title: 'effect: a test in Node runs no second copy of a module',
    file: 'src/testing/local-task/load-test-config.ts',
    text: 'if (copied !== undefined)',
    replacement: "if (copied === '')",
    test: {
      file: 'test/testing/second-copy.system.test.ts',
      title: 'a test in Node does not run a second copy of a module that it has imported',
    },
  },
  {
    title: 'a new release waits for an older worker that runs a step without polling',
    file: 'src/client/deployment/active-workers.ts',
    text: 'polling.length > 0 ? polling',
    replacement: 'polling.length >= 0 ? polling',
    test: {
      file: 'test/client/team-record/generation.system.test.ts',
      title: 'delays the takeover until the step has ended, in a workflow of %s',
    },
  },
  {
    title: 'an adoption is refused while a worker with another store runs',
    file: 'src/client/team-record/other-stores.ts',
    text: 'parseIdentity(identity)?.store ?? recorded',
    replacement: 'parseIdentity(identity)?.store',
    test: {
      file: 'test/client/team-record/store-and-key.system.test.ts',
      title: 'an adoption is refused and writes nothing while a worker with %s polls',
    },
  },
  {
    title: 'machines with the same host name count as different',
    file: 'src/client/deployment/queue.ts',
    text: 'machine === undefined || machine === here.machine',
    replacement: 'machine === undefined || here.machine.length > 0',
    test: {
      file: 'test/client/deployment/identity.test.ts',
      title: 'a process id that is unused here is judged rightly for %s',
    },
  },
  {
    title: 'a command starts no work next to a local worker with old code',
    file: 'src/cli-kit/task/follow.ts',
    text: 'await refuseOutdatedWorkers(session);',
    replacement: 'void refuseOutdatedWorkers;',
    test: {
      file: 'test/cli/task/run.system.test.ts',
      title: 'starts nothing next to a local worker with other agents, unless it has --no-worker',
    },
  },
  {
    title: 'a bucket that was down at the start is checked before any work',
    file: 'src/assembly/cadre-worker.ts',
    text: 'await buckets.finish(stopping.signal);',
    replacement: '',
    test: {
      file: 'test/cli/commands/doctor/bucket-check.system.test.ts',
      title: 'a worker checks a bucket that was down at its start, before it takes work',
    },
  },
  {
    title: 'mcp: a local server ends with a killed worker',
    file: 'src/util/process-group.ts',
    text: 'watchdog.stdin?.write(',
    replacement: 'String(',
    test: {
      file: 'test/models/mcp/mcp-processes.system.test.ts',
      title: 'local servers, the programs of command agents, and their children end with a killed worker',
    },
  },
  {
    title: 'schedule: a late start processes its own day',
    file: 'src/core/delegation/pass.ts',
    text: 'since: scheduledAt',
    replacement: 'since: now',
    test: {
      file: 'test/activities/run/scheduled-clock.test.ts',
      title: 'the clock of a late start begins at its scheduled time',
    },
  },
  {
    title: 'the writes of a step that was stopped at its question count as effects',
    file: 'src/client/task/effects.ts',
    text: '!isEnding && agent',
    replacement: 'agent',
    test: {
      file: 'test/client/task/call-outcomes.test.ts',
      title: 'a write counts as an effect after a stop has withdrawn the question of its step',
    },
  },
  {
    title: 'refusal: an update does not repeat the writes of another batch',
    file: 'src/features/batch/client/find-batch.ts',
    text: 'return mayBeRefused(known) || update !== undefined || retryFailed === true;',
    replacement: 'return mayBeRefused(known);',
    test: {
      file: 'test/features/batch/repeated-rows.system.test.ts',
      title: 'an update does not repeat the rows of a third batch',
    },
  },
  {
    title: 'timed undo: a skip cancels a try that waits for a worker',
    file: 'src/workflows/saga/timed-undos.ts',
    text: "patched('skip-cancels-timed-undo')) scope.cancel();",
    replacement: 'false) scope.cancel();',
    test: {
      file: 'test/workflows/saga/timed-undos.system.test.ts',
      title: 'a try that waits for a worker never starts after a skip',
    },
  },
];

const PATTERNS = [
  {
    title: 'election: no leader works without its lease',
    file: 'src/activities/election/leader-activity.ts',
    text: 'const hasLostLease = !lead.held();',
    replacement: 'const hasLostLease = false;',
    test: {
      file: 'test/activities/election/leadership.test.ts',
      title: 'that %s hands the work back, and asks no agent',
    },
  },
  {
    title: 'saga: a failed step that nothing awaits fails its workflow',
    file: 'src/workflows/saga/saga-api.ts',
    text: 'if (lost !== undefined) throw lost.error;',
    replacement: '',
    test: {
      file: 'test/workflows/saga/own-sagas/own-sagas.system.test.ts',
      title: 'a failed step that was not awaited at the end of the code fails the workflow',
    },
  },
  {
    title: 'saga: a step that began before its breaker opened is undone',
    file: 'src/core/event-log/fold/steps.ts',
    text: 'const next = began ? withAttempt(state, step, put) : state;',
    replacement: 'const next = state;',
    test: {
      file: 'test/workflows/breaker/real-server.system.test.ts',
      title:
        'a step that waits after an attempt is undone with an unknown outcome when the saga is cancelled',
    },
  },
  {
    title: 'quorum: one fallback replaces only one voter',
    file: 'src/workflows/task/vote-run.ts',
    text: 'return this.standsInFor.get(fallback) === listed;',
    replacement: 'return true;',
    test: {
      file: 'test/activities/run/votes.system.test.ts',
      title: 'one fallback does not complete a required quorum for two voters',
    },
  },
  {
    title: 'quorum: no leader decides a vote that misses a required one',
    file: 'src/activities/election/arbitrate.ts',
    text: 'rule !== undefined && requiresQuorum(rule)',
    replacement: 'rule?.requireQuorum === true',
    test: {
      file: 'test/activities/run/votes.system.test.ts',
      title: 'a vote fails if it misses the quorum that it names',
    },
  },
  {
    title: 'refusal: an unknown option throws',
    file: 'src/core/errors/ignored-options.ts',
    text: 'if (message !== undefined) throw',
    replacement: "if (message === '') throw",
    test: {
      file: 'test/client/unknown-options.system.test.ts',
      title: 'a visitor with a misspelt `readOnly` cannot write',
    },
  },
  {
    title: 'refusal: a changed file does not repeat standing work',
    file: 'src/features/batch/client/refuse-repeated-rows.ts',
    text: 'if (position === undefined) continue;',
    replacement: 'if (position !== 0) continue;',
    test: {
      file: 'test/features/batch/batch-update.system.test.ts',
      title: 'a changed file is refused if an earlier batch has standing work for one of its rows',
    },
  },
  {
    title: 'refusal: a continued batch keeps its budget',
    file: 'src/features/batch/client/start-batch.ts',
    text: '...before.budget.given, ...options.budget',
    replacement: '...options.budget',
    test: {
      file: 'test/features/batch/batch-update.system.test.ts',
      title: 'a continued batch keeps each limit until a start changes it',
    },
  },
  {
    title: 'refusal: a total is not a row',
    file: 'src/features/batch/client/rows/table.ts',
    text: 'totals.add(record);',
    replacement: '',
    test: {
      file: 'test/features/batch/client/batch-rows.system.test.ts',
      title: '%s with %j is refused with the place',
    },
  },
  {
    title: 'refusal: prune deletes no thread unasked',
    file: 'src/features/deletion/client/prune.ts',
    text: "deleteThreads ? 'delete' : 'undecided'",
    replacement: "'delete'",
    test: {
      file: 'test/features/deletion/thread-races.system.test.ts',
      title: 'prune deletes nothing if it would delete a thread without `deleteThreads`',
    },
  },
  {
    title: 'refusal: a worker runs no write of an evaluation unasked',
    file: 'src/features/batch/worker/row-planner.ts',
    text: 'if (readOnly === undefined) return;',
    replacement: 'if (readOnly !== null) return;',
    test: {
      file: 'test/features/evaluation/evaluation.system.test.ts',
      title: 'without `allowWrites`, no row runs: %s',
    },
  },
  {
    title: 'refusal: a task does not complete without the rows that it has ignored',
    file: 'src/activities/run/unread-failures.ts',
    text: 'unread.set(id, result);',
    replacement: 'unread.delete(id);',
    test: {
      file: 'test/features/map/local.system.test.ts',
      title: 'fails and undoes a task that reads %s of its result',
    },
  },
  {
    title: 'erasure: a new thread does not get the MCP session of a deleted one',
    file: 'src/models/mcp/step-sessions.ts',
    text: "first?.epoch ?? ''",
    replacement: "first?.number ?? ''",
    test: {
      file: 'test/models/mcp/mcp-sessions.system.test.ts',
      title: 'a thread that starts again after its deletion gets a new session',
    },
  },
  {
    title: 'tenants: the earlier names stay open while an old version has tasks',
    file: 'src/client/crdt/temporal-replicas.ts',
    text: 'return endedAt === Infinity ? { found } : { found, isComplete: true };',
    replacement: 'return { found, isComplete: true };',
    test: {
      file: 'test/client/team-record/earlier-knowledge.system.test.ts',
      title: 'a tenant waits for a name that a pinned task of an old version saves after the upgrade',
    },
  },
  {
    title: 'tenants: the earlier names include those from before the takeover',
    file: 'src/client/team-record/read-upgrade.ts',
    text: 'record.tookOverAt ?? createdAt',
    replacement: 'createdAt',
    test: {
      file: 'test/client/team-record/earlier-knowledge.system.test.ts',
      title: 'a name that old workers first write while a new one waits is an earlier name',
    },
  },
  {
    title: 'tenants: a task of an old worker prevents a copy',
    file: 'src/client/crdt/keeps-team-knowledge.ts',
    text: 'return hasBegun;',
    replacement: 'return false;',
    test: {
      file: 'test/client/team-record/earlier-knowledge.system.test.ts',
      title: 'a task that an old worker has begun after the creation of the record prevents a copy',
    },
  },
  {
    title: 'tenants: a row of 0.7.0 keeps the knowledge of its batch',
    file: 'src/features/batch/worker/earlier-journals/earlier-knowledge.ts',
    text: 'if (!keepsTeamKnowledge(batch)) return entries;',
    replacement: 'if (entries.length >= 0) return entries;',
    test: {
      file: 'test/features/batch/worker/earlier-rows.test.ts',
      title: 'a row that 0.7.0 has %s uses the same knowledge as its batch',
    },
  },
  {
    title: 'tenants: the task of a row of 0.7.0 keeps the knowledge of its batch',
    file: 'src/core/crdt/tenant-knowledge.ts',
    text: 'row.hasTenantKnowledge === undefined;',
    replacement: 'row.row < 0;',
    test: {
      file: 'test/workflows/crdt/tenants.system.test.ts',
      title: "the task of a row uses the team's knowledge only if a worker of 0.7.0 has started it",
    },
  },
  {
    title: 'tenants: an old worker without a version prolongs the upgrade to the first version',
    file: 'src/client/team-record/read-upgrade.ts',
    text: '(await hasUnversionedWorkers(client, cadre)) ? Infinity : Date.now()',
    replacement: 'Date.now()',
    test: {
      file: 'test/client/team-record/earlier-knowledge.system.test.ts',
      title:
        'a name that an old worker without a version writes next to the first version is an earlier name',
    },
  },
  {
    title: 'tenants: a copy to one tenant does not let another start empty',
    file: 'src/storage/knowledge/earlier-names.ts',
    text: 'to.length === 0 ||',
    replacement: 'to.length >= 0 ||',
    test: {
      file: 'test/workflows/crdt/tenants.system.test.ts',
      title: 'a copy to one tenant leaves the tasks of the others waiting',
    },
  },
  {
    title: 'refusal: a retry or an update starts no new batch',
    file: 'src/features/batch/client/find-batch.ts',
    text: 'if (acceptsChanges(options)) throw',
    replacement: 'if (!options) throw',
    test: {
      file: 'test/features/batch/batch-update.system.test.ts',
      title: '%j starts no new batch',
    },
  },
  {
    title: 'refusal: a batch does not run the hidden rows of a workbook',
    file: 'src/features/batch/client/rows/refuse-misread-cells.ts',
    text: 'places.length > 0',
    replacement: 'places.length < 0',
    test: {
      file: 'test/features/batch/client/batch-rows.system.test.ts',
      title: 'a workbook with %s is refused',
    },
  },
  {
    title: 'access: a misspelt owner does not open a history',
    file: 'src/features/thread/http/chat-handler.ts',
    text: 'access, ACCESS_FIELDS);',
    replacement: '{}, ACCESS_FIELDS);',
    test: {
      file: 'test/client/ignored-options.test.ts',
      title: 'a client refuses an unknown option of %s',
    },
  },
  {
    title: 'refusal: a second budget does not remove the first',
    file: 'src/cli-kit/options/ignored-flags.ts',
    text: 'isReplaced && ONLY_ONCE.includes(flag)',
    replacement: "isReplaced && ONLY_ONCE.includes('')",
    test: {
      file: 'test/cli/usage.system.test.ts',
      title: 'a second --budget is refused, because it would remove the first limit',
    },
  },
  {
    title: 'refusal: an evaluation runs no write unasked',
    file: 'src/features/evaluation/cli/eval.ts',
    text: 'flags.allowWrites === true',
    replacement: 'true',
    test: {
      file: 'test/features/evaluation/cli/writes.system.test.ts',
      title: 'the task %s is refused before a row runs',
    },
  },
  {
    title: 'election: a decision of an earlier term is discarded',
    file: 'src/core/election/leader-requests.ts',
    text: 'outcome.term < state.term',
    replacement: 'outcome.term < 0',
    test: {
      file: 'test/workers/election/leader-work.system.test.ts',
      title: 'from a lower term than the task has seen is discarded and repeated',
    },
  },
  {
    title: 'election: a task without leader agents does not wake it',
    file: 'src/assembly/worker-activities.ts',
    text: "options.roles?.includes('leader') === true",
    replacement: "options.roles?.includes('leader') === false",
    test: {
      file: 'test/workers/election/sleep.system.test.ts',
      title: 'gets the latest term, and does not wake the election',
    },
  },
  {
    title: 'election: the end of a term is not encrypted',
    file: 'src/workers/election/lead-and-report.ts',
    text: 'const workflowId = electionId(cadre);',
    replacement: 'const workflowId = electionId(`${cadre}-other`);',
    test: {
      file: 'test/workers/election/encrypted.system.test.ts',
      title:
        'a leader reports a higher term and a sleep in clear text, also after the SDK has given its term up',
    },
  },
  {
    title: 'breaker: an open one stops the call',
    file: 'src/activities/breaker/guard.ts',
    text: "if (admission.kind === 'refused') throw refusalError(key, admission, attempt);",
    replacement: "if (admission.kind === 'refused') return work();",
    test: {
      file: 'test/workflows/breaker/real-server.system.test.ts',
      title: 'with `fail`, the step fails as BreakerOpen, and nothing is undone for it',
    },
  },
  {
    title: 'breaker: a failing step counts once per window',
    file: 'src/activities/breaker/failed-steps.ts',
    text: 'return !hasCounted;',
    replacement: 'return true;',
    test: {
      file: 'test/activities/breaker/failing-steps.test.ts',
      title: 'three bad requests fail, and no other step waits, with the settings %j',
    },
  },
  {
    title: 'breaker: a few steps survive an outage',
    file: 'src/activities/breaker/guard.ts',
    text: 'hasFailed && step.countsOnce && !fails',
    replacement: 'false',
    test: {
      file: 'test/activities/breaker/failing-steps.test.ts',
      title: 'three steps survive an outage of 50 minutes, with few calls',
    },
  },
  {
    title: 'breaker: a step that has not failed makes the probe',
    file: 'src/activities/breaker/guard.ts',
    text: 'breaker.putLast(answer)',
    replacement: 'answer',
    test: {
      file: 'test/activities/breaker/failing-steps.test.ts',
      title: 'a step that has not failed makes the probe',
    },
  },
  {
    title: 'knowledge: a late undo counts once',
    file: 'src/activities/crdt/take-back.ts',
    text: '{ id: marker, receipt: `${marker}-tries` }',
    replacement: '{ id: marker }',
    test: {
      file: 'test/activities/crdt/late-writers.test.ts',
      title: 'a frozen undo counts once after hundreds of other saves',
    },
  },
];

module.exports = { GUARDS: [...MONEY, ...ACCESS, ...ENCRYPTION, ...ERASURE, ...EFFECTS, ...PATTERNS] };
