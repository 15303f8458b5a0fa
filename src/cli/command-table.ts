/** The commands of `cadre`. The help needs only this table, so import a command's code only in its `load`. */
import type { AddCommand } from '../cli-kit/execute';

export interface CommandEntry {
  /** The text after the name in `cadre --help`. A test compares it with the command's options and arguments. */
  readonly usage: string;
  readonly description: string;
  readonly load: () => Promise<AddCommand>;
}

type Commands = Readonly<Record<string, CommandEntry>>;

/** Commands that the help shows without `--all`. */
export const EVERYDAY: Commands = {
  init: {
    usage: '[options] [folder]',
    description: 'create a small project, or add a configuration to an existing app (keeps existing files)',
    load: async () => (await import('./commands/init.js')).initCommand,
  },
  dev: {
    usage: '[options] [command...]',
    description: 'run the workbench, your app, and a worker that restarts when its code changes',
    load: async () => {
      const { devCommand } = await import('../features/dev-server/cli/dev.js');
      return (program, execute) =>
        devCommand(program, execute, async (flags, output) => {
          const { devServerless } = await import('../features/lambda/cli/dev-serverless.js');
          return devServerless(flags, output);
        });
    },
  },
  run: {
    usage: '[options] [goal] [fields...]',
    description: 'run a task of the team, and wait for its result',
    load: async () => (await import('./commands/run.js')).runCommand,
  },
  chat: {
    usage: '[options] [agent]',
    description: 'talk to an agent; each line of the input is a message',
    load: async () => (await import('../features/thread/cli/chat.js')).chatCommand,
  },
  ui: {
    usage: '[options]',
    description: 'serve a page on this machine that shows the tasks, and answers their questions',
    load: async () => (await import('../features/workbench/cli/ui.js')).uiCommand,
  },
  list: {
    usage: '[options]',
    description: 'list the tasks of the cadre: running ones first, then the latest',
    load: async () => (await import('./commands/list.js')).listCommand,
  },
  show: {
    usage: '[options] <id>',
    description: 'show one task as it is now: its steps, what they wait for, and their outputs',
    load: async () => (await import('./commands/show.js')).showCommand,
  },
  log: {
    usage: '[options] <id>',
    description: 'show every event of a task, or of an exported file (no server needed)',
    load: async () => (await import('./event-log/log.js')).logCommand,
  },
  inbox: {
    usage: '[options]',
    description: 'list everything that waits for a person: questions, approvals and failures',
    load: async () => (await import('./commands/inbox.js')).inboxCommand,
  },
  answer: {
    usage: '[options] <id> [step] [answer]',
    description: 'show or answer anything that waits for a person',
    load: async () => (await import('./commands/answer.js')).answerCommand,
  },
  cancel: {
    usage: '[options] [id]',
    description: 'cancel a task or a batch, or a selection of them',
    load: async () => (await import('./commands/cancel.js')).cancelCommand,
  },
  cost: {
    usage: '[options] [id]',
    description: 'show the cost of model calls, for one task or for all tasks',
    load: async () => (await import('./commands/cost.js')).costCommand,
  },
};

/** Commands by heading, in the order of the help. */
const GROUPS: Readonly<Record<string, Commands>> = {
  'Everyday commands:': EVERYDAY,
  'Start work:': {
    tasks: {
      usage: '[options]',
      description: 'list the tasks of the configuration and their inputs (no server needed)',
      load: async () => (await import('./commands/tasks.js')).tasksCommand,
    },
    batch: {
      usage: '[options] <file>',
      description: 'run a task for each row of a file, or continue an interrupted batch',
      load: async () => (await import('../features/batch/cli/batch.js')).batchCommand,
    },
    eval: {
      usage: '[options] <file>',
      description: 'run a task for each row of a file, and score the results',
      load: async () => (await import('../features/evaluation/cli/eval.js')).evalCommand,
    },
    rehearse: {
      usage: '[options] [id]',
      description: 'try the local agents on recorded model calls, without effects',
      load: async () => (await import('../features/rehearsal/cli/rehearse.js')).rehearseCommand,
    },
    schedules: {
      usage: '[options]',
      description: 'list the schedules of tasks, or apply, pause or resume them',
      load: async () => (await import('./commands/schedules.js')).schedulesCommand,
    },
    saga: {
      usage: '',
      description: 'run steps that either all complete or are undone',
      load: async () => (await import('./saga/index.js')).sagaCommand,
    },
    thread: {
      usage: '[options] <id>',
      description: "show a thread's jobs, import messages, or set its title",
      load: async () => (await import('../features/thread/cli/thread.js')).threadCommand,
    },
  },
  'Steer a task:': {
    send: {
      usage: '[options] <id> [name] [data]',
      description: 'send a message to `receive` in the function of a task, or a text to its model agent',
      load: async () => (await import('./commands/send.js')).sendCommand,
    },
    retry: {
      usage: '[options] [id]',
      description: 'retry the parked steps and compensations of a task or a selection',
      load: async () => (await import('../features/bulk/cli/decide.js')).retryCommand,
    },
    accept: {
      usage: '[options] [id]',
      description: 'continue a task or a selection whose calls a deployment has reworded',
      load: async () => (await import('../features/bulk/cli/decide.js')).acceptCommand,
    },
    dismiss: {
      usage: '[options] [id]',
      description: 'end turns that wait only for their users, and keep their work',
      load: async () => (await import('../features/bulk/cli/dismiss.js')).dismissCommand,
    },
    undo: {
      usage: '[options] [id]',
      description: 'undo a completed task, turn or batch, or a selection of them',
      load: async () => (await import('../features/undo/cli/undo.js')).undoCommand,
    },
    resume: {
      usage: '[options] <id>',
      description: 'resume a task that has reached its budget, with higher limits',
      load: async () => (await import('./commands/resume.js')).resumeCommand,
    },
  },
  'Explain a task:': {
    files: {
      usage: '[options] <id>',
      description: 'list, print or apply the changes that a task has made to a folder',
      load: async () => (await import('../features/workspace/cli/files.js')).filesCommand,
    },
    why: {
      usage: '[options] <id> [step]',
      description: 'explain the output of a step by its decisions and inputs, the plan and the goal',
      load: async () => (await import('./event-log/why.js')).whyCommand,
    },
    state: {
      usage: '[options] [id]',
      description: 'show one task as it was at an earlier event, also from an exported file',
      load: async () => (await import('./event-log/state.js')).stateCommand,
    },
    diff: {
      usage: '[options] <id> <other> [to]',
      description: 'compare two points of a log, or two logs',
      load: async () => (await import('./event-log/diff.js')).diffCommand,
    },
    fork: {
      usage: '[options] <id>',
      description: 'start a new task from an earlier point of an existing one',
      load: async () => (await import('./event-log/fork.js')).forkCommand,
    },
    export: {
      usage: '[options] <id>',
      description: 'write the whole history of a task to standard output, as a file that needs no server',
      load: async () => (await import('./event-log/export.js')).exportCommand,
    },
    verify: {
      usage: '[options] <file>',
      description: 'check whether a file of `cadre export` was changed (no server needed)',
      load: async () => (await import('./event-log/verify.js')).verifyCommand,
    },
  },
  'Watch the team:': {
    status: {
      usage: '[options]',
      description: 'show the whole team: leader, workers, open tasks, and what waits for a person',
      load: async () => (await import('./commands/status.js')).statusCommand,
    },
    budget: {
      usage: '[options] [account]',
      description: 'show budget limits and usage',
      load: async () => (await import('./commands/budget.js')).budgetCommand,
    },
    breakers: {
      usage: '[options]',
      description: 'list the circuit breakers in use, with the reason for their state',
      load: async () => (await import('./breaker/breakers.js')).breakersCommand,
    },
    breaker: {
      usage: '[options] <key> [how]',
      description: 'show a circuit breaker, or trip, reset, isolate or release it',
      load: async () => (await import('./breaker/breakers.js')).breakerCommand,
    },
    leader: {
      usage: '[options]',
      description: 'show the current leader, the candidates and past terms',
      load: async () => (await import('./election/leader.js')).leaderCommand,
    },
  },
  'Shared knowledge:': {
    knowledge: {
      usage: '[options] [name]',
      description: 'show and change the knowledge of the team, of a tenant or of a user',
      load: async () => (await import('./crdt/knowledge.js')).knowledgeCommand,
    },
    agents: {
      usage: '[options]',
      description:
        'list the agents that remember tasks, with their decisions and the size of their knowledge',
      load: async () => (await import('./commands/agents.js')).agentsCommand,
    },
    agent: {
      usage: '[options] <name> [what]',
      description: 'show the decisions and replicas of an agent, or remove it',
      load: async () => (await import('./commands/agents.js')).agentCommand,
    },
  },
  'Deploy and operate:': {
    worker: {
      usage: '[options]',
      description: 'run workflows and agents, and be a candidate for leader, until stopped',
      load: async () => (await import('./commands/worker.js')).workerCommand,
    },
    server: {
      usage: '[options]',
      description: 'run a Temporal server for development, with its history on disk, until stopped',
      load: async () => (await import('../features/dev-server/cli/server.js')).serverCommand,
    },
    build: {
      usage: '[options]',
      description:
        'bundle the workflows in advance, for example in a container image, so that workers start faster',
      load: async () => (await import('./commands/build.js')).buildCommand,
    },
    deploy: {
      usage: '',
      description: 'send new tasks to a version of your workers',
      load: async () => (await import('./commands/deploy.js')).deployCommand,
    },
    doctor: {
      usage: '[options]',
      description:
        'check the setup and show how to fix problems; a model in CADRE_MODEL gets a few short requests, which cost some tokens',
      load: async () => (await import('./commands/doctor/index.js')).doctorCommand,
    },
    codec: {
      usage: '[options]',
      description: "serve a codec server, so that Temporal's Web UI can show encrypted payloads",
      load: async () => (await import('./commands/codec.js')).codecCommand,
    },
    delete: {
      usage: '[options] <id>',
      description: 'delete a thread, or an ended task or batch, with its data',
      load: async () => (await import('../features/deletion/cli/delete.js')).deleteCommand,
    },
    erase: {
      usage: '[options]',
      description: 'list or delete all threads of a user',
      load: async () => (await import('../features/deletion/cli/erase.js')).eraseCommand,
    },
    prune: {
      usage: '[options]',
      description: 'list or delete old tasks, batches and threads',
      load: async () => (await import('../features/deletion/cli/delete.js')).pruneCommand,
    },
    adopt: {
      usage: '[options] [parts...]',
      description: "show the team's record, or make it accept another store, no key or an older release",
      load: async () => (await import('./commands/adopt.js')).adoptCommand,
    },
    'move-storage': {
      usage: '[options]',
      description: 'copy the data of a stopped team to PostgreSQL',
      load: async () => (await import('../features/storage-move/cli/move-storage.js')).moveStorageCommand,
    },
  },
};

/** All commands, in the order of the help. */
export const COMMANDS: readonly (CommandEntry & { readonly name: string; readonly heading: string })[] =
  Object.entries(GROUPS).flatMap(([heading, commands]) =>
    Object.entries(commands).map(([name, entry]) => ({ ...entry, name, heading })),
  );

export const COMMAND_NAMES: readonly string[] = COMMANDS.map(({ name }) => name);
