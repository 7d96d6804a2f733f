// Labelled inputs, and the fields that are generated from a schema.

import type { ComponentChildren } from "preact";
import { useId, useState } from "preact/hooks";
import type { Field } from "../../client/forms/fields.ts";
import { type Choice, namedChoices, Options, SearchBox } from "../ui/controls.tsx";

interface Labelled {
  label: string;
  hint?: ComponentChildren;
  required?: boolean;
  disabled?: boolean;
  value: string;
  onInput(value: string): void;
}

interface TextProps extends Labelled {
  type?: "text" | "password";
  placeholder?: string | undefined;
  pattern?: string | undefined;
  maxLength?: number;
  suggestions?: readonly string[];
}

function Frame(props: Pick<Labelled, "label" | "hint" | "required"> & { id: string; children: ComponentChildren }) {
  return (
    <div class="action-field">
      <div class="row">
        <label for={props.id}>{props.label}</label>
        {props.required && (
          <span class="muted small-text" aria-hidden="true">
            required
          </span>
        )}
      </div>
      {props.children}
      <div id={`${props.id}-hint`} class="muted small-text">
        {props.hint}
      </div>
    </div>
  );
}

export function TextField({ label, hint, onInput, suggestions, type = "text", ...input }: TextProps) {
  const id = useId();
  const common = {
    ...input,
    id,
    "aria-describedby": `${id}-hint`,
    spellcheck: false,
    onInput: (event: { currentTarget: HTMLInputElement }) => onInput(event.currentTarget.value),
  };
  return (
    <Frame id={id} label={label} hint={hint} required={input.required ?? false}>
      {type === "password" && <input {...common} type="password" autocomplete="new-password" />}
      {type === "text" && suggestions === undefined && <input {...common} type="text" />}
      {suggestions && <input {...common} type="text" list={`${id}-list`} />}
      {suggestions && (
        <datalist id={`${id}-list`}>
          {suggestions.map((suggestion) => (
            <option key={suggestion} value={suggestion} />
          ))}
        </datalist>
      )}
    </Frame>
  );
}

export function SelectField({ label, hint, onInput, choices, ...select }: Labelled & { choices: readonly Choice[] }) {
  const id = useId();
  return (
    <Frame id={id} label={label} hint={hint} required={select.required ?? false}>
      <select
        {...select}
        id={id}
        aria-describedby={`${id}-hint`}
        onChange={(event) => onInput(event.currentTarget.value)}
      >
        <Options choices={choices} />
      </select>
    </Frame>
  );
}

export function Checkbox(props: {
  label: string;
  checked: boolean;
  disabled?: boolean;
  onChange(checked: boolean): void;
}) {
  return (
    <label class="action-check">
      <input
        type="checkbox"
        checked={props.checked}
        disabled={props.disabled}
        onChange={(event) => props.onChange(event.currentTarget.checked)}
      />
      {props.label}
    </label>
  );
}

/** The values that the user has changed in a form, by the name of the field. An empty value deletes the setting. */
export type Edits = ReadonlyMap<string, string>;

/**
 * The edits that differ from the fields' present values, which a reload of the form may have changed. The edit of a
 * hidden secret always counts, because its value is unknown.
 */
export function changedValues(fields: readonly Field[], edits: Edits): Record<string, string> {
  return Object.fromEntries(
    fields.flatMap(({ name, value = "", isHidden }) => {
      const edited = edits.get(name);
      return edited === undefined || (edited === value && !isHidden) ? [] : [[name, edited]];
    }),
  );
}

const PATTERNS: Readonly<Record<string, string>> = { integer: "[+\\-]?\\d+" };
const FORMATS: Readonly<Record<string, string>> = {
  integer: "A whole number.",
  number: "A number.",
  duration: "A duration, such as 20s or 5min.",
  secret: "The secret, or a reference: secret:cluster:NAME, or secret:file:/PATH on each node.",
  array: "A JSON array.",
  object: "A JSON object.",
};
/** A longer list of fields gets a filter. */
const MANY_FIELDS = 12;

interface FieldsProps {
  fields: readonly Field[];
  edits: Edits;
  onEdit(edits: Edits): void;
}

export function Fields({ fields, edits, onEdit }: FieldsProps) {
  const [filter, setFilter] = useState("");
  const matches = ({ name, description }: Field) =>
    `${name} ${description}`.toLowerCase().includes(filter.toLowerCase());

  const edit = (name: string, value: string | undefined) => {
    const next = new Map(edits);
    if (value === undefined) next.delete(name);
    else next.set(name, value);
    onEdit(next);
  };

  return (
    <>
      {fields.length > MANY_FIELDS && <SearchBox label="Filter the parameters" value={filter} onInput={setFilter} />}
      <div class="action-grid">
        {fields.filter(matches).map((field) => (
          <SchemaField
            key={field.name}
            field={field}
            edited={edits.get(field.name)}
            onEdit={(value) => edit(field.name, value)}
          />
        ))}
      </div>
    </>
  );
}

function SchemaField(props: { field: Field; edited: string | undefined; onEdit(value: string | undefined): void }) {
  const { field, edited, onEdit } = props;
  const { name, description, type, choices, required, isHidden } = field;
  const value = edited ?? field.value ?? "";
  const hint = [description.replace(/(?<=[^.])$/, "."), FORMATS[type]].filter(Boolean).join(" ");
  // An input drops line breaks, so an edit would damage the value.
  const isMultiline = /[\r\n]/.test(field.value ?? "");
  const input = { label: field.label ?? name, hint, value, required, disabled: isMultiline };
  const onInput = (text: string) => onEdit(text === (field.value ?? "") ? undefined : text);

  if (isHidden) {
    const removal = (
      <Checkbox
        label={`Remove ${name}`}
        checked={edited === ""}
        onChange={(checked) => onEdit(checked ? "" : undefined)}
      />
    );
    const hints = [<p key="hint">{hint}</p>, !required && removal];
    return (
      <TextField
        {...input}
        type="password"
        required={false}
        hint={hints}
        placeholder={edited === "" ? "Will be removed" : "Hidden. Leave empty to keep it."}
        onInput={onInput}
      />
    );
  }

  if (choices !== undefined) {
    const unset: Choice = ["", field.default === undefined ? "Not set" : `Default (${field.default})`];
    const all = namedChoices([...choices, field.value || []].flat());
    return <SelectField {...input} choices={[unset, ...all]} onInput={onInput} />;
  }

  const isSecret = type === "secret" && field.value === undefined;
  return (
    <TextField
      {...input}
      type={isSecret ? "password" : "text"}
      placeholder={field.default && `Default: ${field.default}`}
      pattern={PATTERNS[type]}
      onInput={onInput}
    />
  );
}

export function FieldGroup({ title, children }: { title: string; children: ComponentChildren }) {
  return (
    <fieldset class="action-group">
      <legend>{title}</legend>
      <div class="stack">{children}</div>
    </fieldset>
  );
}
