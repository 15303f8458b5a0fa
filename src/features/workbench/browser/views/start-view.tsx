/** Starts a task: a goal for the team, or a task of the configuration with a form for its input. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { TaskForm } from '../../api';
import { type PageError, call } from '../data/call';
import { go, taskPath } from '../data/route';
import { type SchemaField, inputOf, jsonOrText, schemaFields } from '../data/schema-fields';
import { usePolled } from '../data/use-polled';
import { Action } from '../parts/action';
import { Failure } from '../parts/failure';
import { FileInput } from '../parts/file-input';
import { BudgetFields } from '../parts/budget-fields';
import type { Budget } from '../../../../core/budget/budget';
import { omitUndefined } from '../../../../core/values/omit-undefined';

export function StartView(props: { readonly chosen: string | undefined }): JSX.Element {
  const { value: team, error } = usePolled(() => call('team'), 'team');
  const [chosen, setName] = useState(props.chosen);
  // Most teams have tasks of their own, and only some can plan for a goal.
  const name = chosen ?? team?.forms[0]?.name ?? '';
  const form = team?.forms.find((one) => one.name === name);
  return (
    <main class="start">
      <header class="head">
        <h1>New task</h1>
      </header>
      {error !== undefined && <Failure failure={error} />}
      {team !== undefined && team.forms.length > 0 && (
        <label>
          Task
          <select value={name} onChange={({ currentTarget }) => setName(currentTarget.value)}>
            {team.plans && <option value="">a question or goal for the team</option>}
            {team.forms.map((one) => (
              <option key={one.name} value={one.name}>
                {one.name}: {one.description}
              </option>
            ))}
          </select>
        </label>
      )}
      {team !== undefined && form === undefined && (team.plans ? <GoalForm /> : <NoTasks />)}
      {form !== undefined && <InputForm key={form.name} form={form} />}
    </main>
  );
}

function NoTasks(): JSX.Element {
  return (
    <p class="empty">
      The configuration has no tasks, and the team cannot plan. Add a task with <code>defineTask</code>.
    </p>
  );
}

function GoalForm(): JSX.Element {
  const [goal, setGoal] = useState('');
  const [docs, setDocs] = useState('');
  const [budget, setBudget] = useState<Budget>();
  const start = async (): Promise<void> => {
    const { id } = await call('start', {
      goal,
      ...(docs === '' ? {} : { docs }),
      ...omitUndefined({ budget }),
    });
    go(taskPath(id));
  };
  return (
    <>
      <label>
        Goal
        <textarea rows={4} value={goal} onInput={({ currentTarget }) => setGoal(currentTarget.value)} />
      </label>
      <label>
        Folder of documents <span class="faint">optional</span>
        <span class="hint">A path on the machine of the workers</span>
        <input value={docs} onInput={({ currentTarget }) => setDocs(currentTarget.value)} />
      </label>
      <BudgetFields budget={budget} onChange={setBudget} />
      <div class="actions">
        <Action kind="primary" disabled={goal.trim() === ''} run={start}>
          Start
        </Action>
      </div>
    </>
  );
}

function InputForm({ form }: { readonly form: TaskForm }): JSX.Element {
  const fields = schemaFields(form.input);
  const [texts, setTexts] = useState<Readonly<Record<string, string>>>({});
  const [json, setJson] = useState('');
  const [pending, setPending] = useState<Readonly<Record<string, boolean>>>({});
  const [problems, setProblems] = useState<PageError['fields']>([]);
  const [budget, setBudget] = useState<Budget>();
  const start = async (): Promise<void> => {
    const input = fields === undefined ? jsonOrText(json) : inputOf(fields, texts);
    try {
      const { id } = await call('start', { task: form.name, input, ...omitUndefined({ budget }) });
      go(taskPath(id));
    } catch (error) {
      setProblems((error as PageError).fields);
      throw error;
    }
  };
  const missing = fields?.some(({ required, name, initial }) => required && (texts[name] ?? initial) === '');
  return (
    <>
      {fields === undefined ? (
        <label>
          Input, as JSON
          <textarea
            class="code"
            rows={8}
            value={json}
            onInput={({ currentTarget }) => setJson(currentTarget.value)}
          />
        </label>
      ) : (
        fields.map((field) => (
          <Field
            key={field.name}
            field={field}
            text={texts[field.name] ?? field.initial}
            problem={problems.find((one) => one.field.split('.')[0] === field.name)?.message}
            onChange={(text) => setTexts((all) => ({ ...all, [field.name]: text }))}
            onPending={(isPending) => setPending((all) => ({ ...all, [field.name]: isPending }))}
          />
        ))
      )}
      <BudgetFields budget={budget} onChange={setBudget} />
      <div class="actions">
        <Action
          kind="primary"
          disabled={missing === true || Object.values(pending).includes(true)}
          run={start}
        >
          Start
        </Action>
      </div>
    </>
  );
}

interface FieldProps {
  readonly field: SchemaField;
  readonly text: string;
  readonly problem: string | undefined;
  readonly onChange: (text: string) => void;
  readonly onPending: (isPending: boolean) => void;
}

function Field({ field, text, problem, onChange, onPending }: FieldProps): JSX.Element {
  const { name, description, required, kind } = field;
  return (
    <label>
      {name}
      {!required && <span class="faint"> optional</span>}
      {description !== undefined && <span class="hint">{description}</span>}
      {problem !== undefined && <span class="problem">{problem}</span>}
      {field.needsFolder ? (
        <span class="hint">
          The workbench cannot upload a folder. Start this task with <code>cadre run</code>, or with{' '}
          <code>localFolder</code> and the client.
        </span>
      ) : field.file !== undefined ? (
        <FileInput field={field.file} onChange={onChange} onPending={onPending} />
      ) : kind === 'choice' || kind === 'yesNo' ? (
        <select value={text} onChange={({ currentTarget }) => onChange(currentTarget.value)}>
          <option value="">choose</option>
          {(kind === 'yesNo' ? ['true', 'false'] : field.choices).map((one) => (
            <option key={one} value={one}>
              {kind === 'yesNo' ? (one === 'true' ? 'yes' : 'no') : one}
            </option>
          ))}
        </select>
      ) : kind === 'number' || kind === 'date' ? (
        <input
          type={kind}
          step="any"
          value={text}
          onInput={({ currentTarget }) => onChange(currentTarget.value)}
        />
      ) : (
        <textarea
          class={kind === 'json' ? 'code' : ''}
          rows={kind === 'text' ? 2 : 4}
          placeholder={{ text: '', lines: 'one per line', json: 'JSON' }[kind]}
          value={text}
          onInput={({ currentTarget }) => onChange(currentTarget.value)}
        />
      )}
    </label>
  );
}
