import { type Guarantee, exceptAllBut, step } from './guarantee';
import { JobChat } from './job-chat';

const except = exceptAllBut(['thread'], 'Only a thread starts background jobs.');
const BOOKINGS = [step('a', 'booker'), step('b', 'booker')];
const UNDONE = ['a act', 'b act', 'b undo', 'a undo'];

export const JOBS: readonly Guarantee[] = [
  {
    name: 'Background job',
    claim:
      "A job has its turn's `context` and `tenant`. The chat continues, and gets one notice with the result.",
    except,
    async scenario(context) {
      const { service } = context;
      const scope = { context: { user: { id: 'user-4711' } }, tenant: 'tenant-4711' };
      const chat = new JobChat(context, scope);
      service.reply('b act', 'hold');
      const job = await chat.start(BOOKINGS);
      expect(await service.received('b act')).toMatchObject(scope);
      expect(await (await chat.send()).result()).toBe('written');
      service.release();
      expect(await chat.notices(1)).toEqual([
        { job: job.id, name: 'errand', status: 'completed', result: ['a', 'b'] },
      ]);
      expect(chat.log).toEqual(['a act', 'b act']);
    },
  },
  {
    name: 'Failed job',
    claim: 'The job undoes its steps, and causes one notice.',
    except,
    async scenario(context) {
      const chat = new JobChat(context);
      context.service.reply('b act', 'refuse');
      await chat.start(BOOKINGS);
      expect(await chat.notices(1)).toMatchObject([{ status: 'failed' }]);
      expect(chat.log).toEqual(UNDONE);
    },
  },
  {
    name: 'Cancelled job',
    claim: 'The job undoes its steps, and causes one notice.',
    except,
    async scenario(context) {
      const chat = new JobChat(context);
      context.service.reply('b act', 'hang');
      const job = await chat.start(BOOKINGS);
      await context.service.received('b act');
      await job.cancel();
      expect(await chat.notices(1)).toMatchObject([{ status: 'cancelled' }]);
      expect(chat.log).toEqual(UNDONE);
    },
  },
  {
    name: 'Terminated job',
    claim: 'A job that is terminated in Temporal causes one notice.',
    except,
    async scenario(context) {
      const chat = new JobChat(context);
      context.service.reply('b act', 'hang');
      const job = await chat.start(BOOKINGS);
      await context.service.received('b act');
      await context.client.temporal.workflow.getHandle(job.id).terminate();
      expect(await chat.notices(1)).toMatchObject([{ status: 'terminated' }]);
    },
  },
  {
    name: 'Budget of a job',
    claim:
      "A job counts in its thread's budget and cost. Its notice shows even if no call is left for an answer.",
    except,
    async scenario(context) {
      const { service } = context;
      const chat = new JobChat(context, { budget: { calls: 7 } });
      service.reply('a act', 'hold');
      await chat.start([step('a'), ...['b', 'c', 'd'].map((id) => step(id, 'writer'))]);
      await service.received('a act');
      await (await chat.send()).result();
      service.release();
      expect(await chat.notices(1)).toMatchObject([{ status: 'failed', failure: { type: 'BudgetReached' } }]);
      expect(service.billed.calls).toBe(7);
      expect((await chat.thread.cost()).total).toMatchObject(service.billed);
    },
  },
  {
    name: 'Resumed job',
    claim: 'A job that has reached its budget continues with a larger one, and causes a second notice.',
    except,
    async scenario(context) {
      const { service } = context;
      const chat = new JobChat(context, { budget: { calls: 4 } });
      service.reply('a act', 'hold');
      const job = await chat.start([step('a'), step('b', 'writer'), step('c', 'writer')]);
      await service.received('a act');
      service.release();
      await chat.notices(1);
      await (await new JobChat(context, { budget: { calls: 20 } }).send()).result();
      await job.resume();
      expect(await chat.notices(2)).toMatchObject([
        { status: 'failed' },
        { job: job.id, status: 'completed' },
      ]);
      expect(chat.log.filter((name) => name.includes(' call '))).toHaveLength(4);
      expect((await chat.thread.cost()).total).toMatchObject(service.billed);
    },
  },
  {
    name: 'Job of a stopped turn',
    claim: 'The job is cancelled and undone before the turn ends, and causes no notice.',
    except,
    async scenario(context) {
      const { service } = context;
      const chat = new JobChat(context);
      service.reply('b act', 'hang');
      service.reply('chat answer', 'hang');
      const turn = await chat.send(BOOKINGS);
      await Promise.all([service.received('b act'), service.received('chat answer')]);
      await turn.cancel();
      await expect(turn.result()).rejects.toMatchObject({ type: 'Cancelled' });
      expect(chat.log).toEqual(UNDONE);
      expect(await chat.notices(0)).toEqual([]);
    },
  },
  {
    name: 'Job after an edit',
    claim: 'The effects of the job and its notice remain.',
    except,
    async scenario(context) {
      const chat = new JobChat(context);
      await chat.start(BOOKINGS);
      await chat.notices(1);
      await (await chat.send([], { replaces: 'first' })).result();
      expect(await chat.notices(1)).toMatchObject([{ status: 'completed' }]);
      expect(chat.log).toEqual(['a act', 'b act']);
    },
  },
  {
    name: 'Job after an edit with undo',
    claim: 'The completed job is undone, and its notice leaves the thread.',
    except,
    async scenario(context) {
      const chat = new JobChat(context);
      await chat.start(BOOKINGS);
      await context.service.received('chat notice');
      await Promise.all((await chat.thread.openTurns()).map((turn) => turn.result()));
      await (await chat.send([], { replaces: 'first', undo: true })).result();
      expect(chat.log).toEqual(UNDONE);
      expect(await chat.notices(0)).toEqual([]);
    },
  },
];

export const JOB_CRASHES: readonly Guarantee[] = [
  {
    name: 'Job after a crash',
    claim:
      'The next worker continues the turn and its job. It starts no second job, and delivers one notice.',
    except,
    async scenario(context) {
      const { service, fault } = context;
      const chat = new JobChat(context);
      service.reply('b act', 'hang');
      service.reply('chat answer', 'hang');
      await chat.send(BOOKINGS);
      await Promise.all([service.received('b act'), service.received('chat answer')]);
      await fault();
      expect(await chat.notices(1)).toMatchObject([{ status: 'completed' }]);
      expect(chat.log).toEqual(['a act', 'b act', 'b act']);
    },
  },
  {
    name: 'Notice after a crash',
    claim: 'The next worker answers the notice, and the thread has it once.',
    except,
    async scenario(context) {
      const { service, fault } = context;
      const chat = new JobChat(context);
      service.reply('chat notice', 'hang');
      await chat.start(BOOKINGS);
      await service.received('chat notice');
      await fault();
      await chat.notices(1);
      const answers = (await chat.thread.messages()).filter(({ notice }) => notice);
      expect(answers).toMatchObject([{ text: 'written', notice: { status: 'completed' } }]);
    },
  },
];
