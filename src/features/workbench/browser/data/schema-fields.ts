/** Turns the JSON schema of a task's input into the fields of a form, and the texts of these fields into the input. */
import { type FileField, fileFieldOf } from '../../../../core/values/file-field';
import { assertNever, isRecord, parseJson } from '../../../../core/values/json';
import { isFolderSchema } from '../../../../core/values/stored-folder';
import { findChangedNumber, findSyntaxError } from './json-problem';

export interface SchemaField {
  readonly name: string;
  readonly description: string | undefined;
  readonly required: boolean;
  /** `json`: any other value, which the person writes as JSON. */
  readonly kind: 'text' | 'date' | 'number' | 'yesNo' | 'choice' | 'lines' | 'json';
  readonly choices: readonly string[];
  /** True if the value may be null. */
  readonly isNullable: boolean;
  /** True if the schema may accept a text that is not JSON. */
  readonly acceptsText: boolean;
  /** Present if the field takes files. Its text is then the JSON of the stored files. */
  readonly file?: FileField | undefined;
  /** True if the field takes a folder, or a list or object that needs one. The page cannot upload one. */
  readonly needsFolder: boolean;
  /** Text that the field has at first. */
  readonly initial: string;
}

/** Returns undefined if the schema is not one of an object with known fields. */
export function schemaFields(schema: unknown): SchemaField[] | undefined {
  if (!isRecord(schema) || !isRecord(schema['properties'])) return undefined;
  const required = Array.isArray(schema['required']) ? (schema['required'] as unknown[]) : [];
  return Object.entries(schema['properties']).map(([name, property]) => {
    const rules = isRecord(property) ? property : {};
    const { description, default: initial } = rules;
    const nonNull = unwrapNullable(rules);
    const kind = kindOf(nonNull ?? rules);
    return {
      name,
      description: typeof description === 'string' ? description : undefined,
      // A field with a default is optional in the input, even if the schema of the checked input requires it.
      required: required.includes(name) && initial === undefined,
      kind,
      file: fileFieldOf(rules),
      needsFolder: needsFolder(rules),
      choices: kind === 'choice' ? ((nonNull ?? rules)['enum'] as unknown[]).map(String) : [],
      isNullable: nonNull !== undefined,
      acceptsText: acceptsText(rules),
      initial: initial === undefined || initial === null ? '' : initialText(kind, initial),
    };
  });
}

/** Returns one field for an input that is a single value, such as a text or a file. Otherwise returns undefined. */
export function makeSingleField(schema: unknown): SchemaField | undefined {
  const [field] = schemaFields({ properties: { Input: schema }, required: ['Input'] }) ?? [];
  return field?.kind !== 'json' || field.file !== undefined || isFolderSchema(schema) ? field : undefined;
}

function needsFolder(schema: unknown): boolean {
  if (!isRecord(schema)) return false;
  const { items, properties, required } = schema;
  if (isFolderSchema(schema) || needsFolder(items)) return true;
  return (
    isRecord(properties) &&
    Array.isArray(required) &&
    required.some((name: string) => needsFolder(properties[name]))
  );
}

/** Returns the schema of the other values if `schema` allows null and one other type. */
function unwrapNullable(schema: Record<string, unknown>): Record<string, unknown> | undefined {
  const { anyOf, type } = schema;
  const types: unknown[] = Array.isArray(type) ? type.map((one: unknown) => ({ ...schema, type: one })) : [];
  const options = (Array.isArray(anyOf) ? anyOf : types).filter(isRecord);
  const others = options.filter((one) => one['type'] !== 'null');
  return options.length === 2 && others.length === 1 ? others[0] : undefined;
}

/** Returns false only if the schema certainly refuses every string. */
export function acceptsText(schema: unknown): boolean {
  if (!isRecord(schema)) return true;
  const options = schema['anyOf'] ?? schema['oneOf'];
  if (Array.isArray(options)) return options.some(acceptsText);
  return [schema['type'] ?? 'string'].flat().includes('string');
}

function kindOf({ type, format, enum: choices, items }: Record<string, unknown>): SchemaField['kind'] {
  if (Array.isArray(choices) && choices.every((one) => typeof one === 'string')) return 'choice';
  if (type === 'string') return format === 'date' ? 'date' : 'text';
  if (type === 'number' || type === 'integer') return 'number';
  if (type === 'boolean') return 'yesNo';
  return type === 'array' && isRecord(items) && items['type'] === 'string' ? 'lines' : 'json';
}

function initialText(kind: SchemaField['kind'], value: unknown): string {
  if (kind === 'lines' && Array.isArray(value)) return value.join('\n');
  return typeof value === 'string' ? value : JSON.stringify(value);
}

/** Returns the input. An empty field is left out, unless it is required or the person has removed its default. */
export function inputOf(
  fields: readonly SchemaField[],
  texts: Readonly<Record<string, string>>,
): Record<string, unknown> {
  return Object.fromEntries(
    fields.flatMap((field) => {
      const text = texts[field.name] ?? field.initial;
      const value = text === '' ? readEmptyValue(field) : valueOf(field, text);
      return value === undefined ? [] : [[field.name, value]];
    }),
  );
}

/** Returns the value of a field without a text, or undefined if the input then lacks the field. */
export function readEmptyValue({ kind, required, initial, isNullable }: SchemaField): unknown {
  if (!required && initial === '') return undefined;
  if (isNullable) return null;
  if (kind === 'lines') return [];
  return kind === 'text' && !required ? '' : undefined;
}

/** Returns the reason why a text cannot be sent as it was typed. */
export function findTextProblem(
  { kind, acceptsText: mayBeText }: Pick<SchemaField, 'kind' | 'acceptsText'>,
  text: string,
): string | undefined {
  if (text === '' || (kind !== 'json' && kind !== 'number')) return undefined;
  const error = kind === 'json' ? findSyntaxError(text) : undefined;
  if (error === undefined) return findChangedNumber(text);
  return mayBeText ? undefined : `This is not valid JSON: ${error}`;
}

function valueOf({ kind }: SchemaField, text: string): unknown {
  switch (kind) {
    case 'text':
    case 'date':
    case 'choice':
      return text;
    case 'number':
      return Number(text);
    case 'yesNo':
      return text === 'true';
    case 'lines':
      return text.split('\n').filter((line) => line.trim() !== '');
    case 'json':
      return jsonOrText(text);
    default:
      return assertNever(kind);
  }
}

export function jsonOrText(text: string): unknown {
  // If the schema refuses the text, the error names the field.
  return parseJson(text, text);
}
