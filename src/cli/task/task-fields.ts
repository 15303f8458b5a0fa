/** Parses the input of a task from options such as `--field value`, according to the task's schema. */
import type { JsonSchema } from '../../activities/schemas/json-schema';
import { inputSchemaOf } from '../../activities/tasks/input-schema';
import type { Task } from '../../activities/tasks/define-task';
import { CadreError, inputInvalid } from '../../core/errors/failures';
import { isRecord } from '../../core/values/json';
import { correctNumber } from '../../core/text/typed-number';
import { fileFieldOf } from '../../core/values/file-field';
import { parseJsonOption } from '../../cli-kit/options/json-option';
import { isFolderSchema } from '../../core/values/stored-folder';

/** Options of `cadre run`. A field with one of these names must be passed in `--input`. */
export const RUN_OPTIONS: readonly string[] = [
  'docs',
  'plan',
  'input',
  'id',
  'budget',
  'follow',
  'detach',
  'ui',
  'no-worker',
  'reports',
  'upgrade',
  'address',
  'namespace',
  'profile',
  'cadre',
  'config',
  'json',
  'help',
];

const CHOICES_MAXIMUM_LENGTH = 40;

/** Returns the input of the task as options, such as `--topic <string> [--words <number>]`. */
export function fieldsUsage(task: Task): string {
  const schema = inputSchemaOf(task);
  const fields = Object.entries(propertiesOf(schema));
  if (fields.length === 0) return '--input <json>';
  const required = Array.isArray(schema['required']) ? schema['required'] : [];
  const usage: string[] = [];
  const inInput: string[] = [];
  let inputRequired = false;
  for (const [name, property] of fields) {
    const type = fileFieldOf(property)
      ? 'file'
      : isFolderSchema(property)
        ? 'folder'
        : (shortChoices(property) ?? typesOf(property)).join('|') || 'json';
    const optional = !required.includes(name) || 'default' in property;
    if (RUN_OPTIONS.includes(name)) {
      inInput.push(`"${name}": <${type}>`);
      inputRequired ||= !optional;
      continue;
    }
    const flag = type === 'boolean' ? `--${name}` : `--${name} <${type}>`;
    usage.push(optional ? `[${flag}]` : flag);
  }
  if (inInput.length > 0) {
    const flag = `--input '{ ${inInput.join(', ')} }'`;
    usage.push(inputRequired ? flag : `[${flag}]`);
  }
  return usage.join(' ');
}

/**
 * Returns the fields in `args`, which override those in `json`. Throws InputInvalid for an unknown field or
 * invalid JSON.
 */
export function readFields(args: readonly string[], json: string | undefined, task: Task): unknown {
  const given = json === undefined ? {} : parseJsonOption('--input', json);
  if (args.length === 0) return given;
  const properties = propertiesOf(inputSchemaOf(task));
  const fields: Record<string, unknown> = {};
  const left = [...args];
  for (let argument = left.shift(); argument !== undefined; argument = left.shift()) {
    const [, name = '', inline] = /^--([^=]+)(?:=([^]*))?$/.exec(argument) ?? [];
    const property = Object.hasOwn(properties, name) ? properties[name] : undefined;
    if (property === undefined) {
      const message = `The task "${task.name}" does not take ${argument}: cadre run ${task.name} ${fieldsUsage(task)}`;
      throw new CadreError('InputInvalid', message);
    }
    const types = typesOf(property);
    const isSwitch = types.includes('boolean') && !/^(true|false)$/.test(left[0] ?? '');
    const text = inline ?? (isSwitch ? 'true' : left.shift());
    if (text === undefined) throw new CadreError('InputInvalid', `Expected a value after ${argument}`);
    const value = fileFieldOf(property) || isFolderSchema(property) ? text : valueOf(name, text, types);
    // A list can be passed item by item, or as a whole.
    fields[name] =
      (fileFieldOf(property)?.isList ?? types.includes('array')) && !Array.isArray(value)
        ? [...listOf(fields[name]), value]
        : value;
  }
  return { ...(isRecord(given) ? given : {}), ...fields };
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/**
 * Returns a text if the field accepts one, otherwise parses JSON. The schema later rejects a text that is not
 * JSON.
 */
function valueOf(name: string, text: string, types: readonly string[]): unknown {
  if (types.includes('string')) return text;
  const ways = types.some((type) => /^(number|integer)$/.test(type))
    ? correctNumber(text, !types.includes('number'))
    : undefined;
  if (ways !== undefined) throw inputInvalid(`--${name}`, `a number written as ${ways}`, text);
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

function propertiesOf(schema: JsonSchema): Readonly<Record<string, JsonSchema>> {
  return isRecord(schema['properties']) ? (schema['properties'] as Record<string, JsonSchema>) : {};
}

/** Returns the allowed values of a property, if they fit into the usage. */
function shortChoices(property: JsonSchema): readonly string[] | undefined {
  const choices = choicesOf(property);
  return choices !== undefined && choices.join('|').length <= CHOICES_MAXIMUM_LENGTH ? choices : undefined;
}

/** Returns the values of an enum, a literal or a union of them. Returns undefined for other schemas. */
function choicesOf(schema: unknown): readonly string[] | undefined {
  if (!isRecord(schema)) return undefined;
  if (schema['type'] === 'null') return ['null'];
  const values = 'const' in schema ? [schema['const']] : schema['enum'];
  if (Array.isArray(values))
    return values.some((value) => typeof value === 'boolean') ? undefined : values.map(String);
  const members = listOf(schema['anyOf'] ?? schema['oneOf']).map(choicesOf);
  return members.length > 0 && members.every((member) => member !== undefined) ? members.flat() : undefined;
}

/** Returns one line per enum that {@link fieldsUsage} does not show: long ones, and those in lists and objects. */
export function choiceLines(task: Task): string[] {
  return Object.entries(propertiesOf(inputSchemaOf(task))).flatMap(([name, property]) =>
    shortChoices(property) === undefined ? choicesAt(name, property) : [],
  );
}

function choicesAt(path: string, schema: unknown): string[] {
  if (!isRecord(schema) || schema['type'] === 'null' || isFolderSchema(schema)) return [];
  const choices = fileFieldOf(schema)?.accept ?? choicesOf(schema);
  if (choices !== undefined) return [`${path}: ${choices.join(' | ')}`];
  return [
    ...choicesAt(`${path}[]`, schema['items']),
    ...Object.entries(propertiesOf(schema)).flatMap(([name, inner]) => choicesAt(`${path}.${name}`, inner)),
  ];
}

/** Returns the JSON types of a property. Returns an empty list if the schema has no single place for them. */
function typesOf({ type, enum: choices }: JsonSchema): readonly string[] {
  if (typeof type === 'string') return [type];
  if (Array.isArray(type)) return type.map(String);
  return Array.isArray(choices) ? [...new Set(choices.map((choice) => typeof choice))] : [];
}
