// The form of a location, colocation or order constraint.

import { useState } from "preact/hooks";
import type { Constraint } from "../../client/forms/constraint.ts";
import { useQuery } from "../data/queries.ts";
import { snapshot } from "../data/state.ts";
import { type Choice, namedChoices } from "../ui/controls.tsx";
import { Callout, Loaded } from "../ui/status.tsx";
import { Checkbox, SelectField, TextField } from "./fields.tsx";
import { CloseButton, Pane, PreviewButtons, ReloadNotice } from "./pane.tsx";
import { allResources } from "./resources.ts";
import type { FormProps } from "./task.ts";

const VERBS: Readonly<Record<Constraint["verb"], { kind: string; text: string; score?: string }>> = {
  prefers: { kind: "Location", text: "prefers a node", score: "100" },
  avoids: { kind: "Location", text: "avoids a node", score: "100" },
  "never-on": { kind: "Location", text: "never runs on a node" },
  with: { kind: "Colocation", text: "runs with another resource", score: "INFINITY" },
  "apart-from": { kind: "Colocation", text: "runs apart from another resource", score: "INFINITY" },
  before: { kind: "Order", text: "starts before another resource" },
};

const isVerb = (text: string): text is Constraint["verb"] => Object.hasOwn(VERBS, text);

export function CreateConstraintForm({ resource = "", onPreview }: FormProps & { resource: string | undefined }) {
  const [constraint, setConstraint] = useState<Constraint>({
    subject: resource,
    isSubjectPromoted: false,
    verb: "prefers",
    target: "",
    isTargetPromoted: false,
  });
  const submit = () => onPreview({ action: { action: "add-constraint", constraint } });
  return (
    <Pane label="Constraint" isForm onSubmit={submit} buttons={<PreviewButtons />}>
      <ConstraintFields constraint={constraint} isFixed={false} onChange={setConstraint} />
    </Pane>
  );
}

/**
 * Edits a constraint by adding a new one, which replaces the old one on the same resources and nodes. The form
 * therefore cannot change those resources and nodes.
 */
export function EditConstraintForm({ id, onPreview, reloads }: FormProps & { id: string }) {
  const form = useQuery("constraintForm", { id }, reloads);
  const [edited, setEdited] = useState<Constraint>();
  const { base, keptId, constraint: present } = form.data ?? {};
  // After a reload, keep the user's edits only if the constraint still has the same subject and target.
  const constraint =
    present && edited?.subject === present.subject && edited.target === present.target ? edited : present;

  const submit = () => {
    if (base && constraint)
      onPreview({ action: { action: "add-constraint", constraint, ...(keptId && { id: keptId }) }, base });
  };

  const buttons = constraint ? (
    <PreviewButtons disabled={constraint === present || form.loading || form.failure !== undefined} />
  ) : (
    <CloseButton text="Close" />
  );

  return (
    <Pane label={constraint ? "Constraint" : "Loading"} isForm onSubmit={submit} buttons={buttons}>
      <ReloadNotice reloads={reloads} />
      <Loaded of={form}>
        {({ text }) =>
          constraint ? (
            <ConstraintFields constraint={constraint} isFixed onChange={setEdited} />
          ) : (
            <Callout tone="info" title="The form cannot express this constraint">
              <p>
                <code>{text}</code>
              </p>
              Change it with <code>systole constraint add</code> or <code>systole cib apply</code>.
            </Callout>
          )
        }
      </Loaded>
    </Pane>
  );
}

interface FieldsProps {
  constraint: Constraint;
  /** An existing constraint is edited, so its kind, resources, node and roles cannot be changed. */
  isFixed: boolean;
  onChange(constraint: Constraint): void;
}

/** The choices of a list. They include the selected value, which may be a tag that `names` lacks. */
function choicesOf(names: readonly string[], selected: string, none: string): Choice[] {
  return [["", none], ...namedChoices([...names, selected || []].flat())];
}

function ConstraintFields(props: FieldsProps) {
  const { constraint, isFixed, onChange } = props;
  const { subject, verb, target, isSubjectPromoted, isTargetPromoted, score = "" } = constraint;
  const { kind, score: usualScore } = VERBS[verb];
  const { nodes = [], resources } = snapshot.value?.status ?? {};
  const ids = allResources(resources).map(({ id }) => id);
  const verbs = Object.entries(VERBS).filter(([, relation]) => !isFixed || relation.kind === kind);

  const setVerb = (next: string) => {
    if (!isVerb(next)) return;
    const kept = VERBS[next].kind === kind ? { target, isTargetPromoted } : { target: "", isTargetPromoted: false };
    onChange({
      subject,
      isSubjectPromoted,
      verb: next,
      ...kept,
      ...(score && VERBS[next].score === usualScore && { score }),
    });
  };
  const setScore = (text: string) => {
    const { score: _, ...rest } = constraint;
    onChange(text === "" ? rest : { ...rest, score: text });
  };

  const onNode = kind === "Location";
  const names = nodes.map(({ name }) => name);
  const targets = onNode ? choicesOf(names, target, "Choose a node") : choicesOf(ids, target, "Choose a resource");
  const fixed = { required: !isFixed, disabled: isFixed };

  return (
    <>
      <div class="action-grid">
        <SelectField
          label="Resource"
          {...fixed}
          choices={choicesOf(ids, subject, "Choose a resource")}
          value={subject}
          onInput={(id) => onChange({ ...constraint, subject: id, isSubjectPromoted: false })}
        />
        <SelectField
          label="Relation"
          choices={verbs.map(([name, relation]): Choice => [name, `${relation.kind}: ${relation.text}`])}
          value={verb}
          onInput={setVerb}
        />
        <SelectField
          label={onNode ? "Node" : "Other resource"}
          {...fixed}
          choices={targets}
          value={target}
          onInput={(name) => onChange({ ...constraint, target: name, isTargetPromoted: false })}
        />
        {usualScore && (
          <TextField
            label="Score"
            hint="A higher score outweighs it."
            pattern={onNode ? "\\d+|INFINITY" : "\\d+"}
            placeholder={usualScore}
            value={score}
            onInput={setScore}
          />
        )}
      </div>
      <ConstraintOptions {...props} />
    </>
  );
}

function ConstraintOptions({ constraint, isFixed, onChange }: FieldsProps) {
  const { subject, verb, target, isSubjectPromoted, isTargetPromoted, isSymmetrical = true } = constraint;
  const { kind } = VERBS[verb];
  const all = allResources(snapshot.value?.status.resources);
  const isPromotable = (id: string) =>
    all.some((clone) => clone.kind === "promotable" && allResources([clone]).some((part) => part.id === id));

  return (
    <>
      {isPromotable(subject) && (
        <Checkbox
          label={`Only the promoted instance of ${subject}`}
          disabled={isFixed}
          checked={isSubjectPromoted}
          onChange={(checked) => onChange({ ...constraint, isSubjectPromoted: checked })}
        />
      )}
      {kind !== "Location" && isPromotable(target) && (
        <Checkbox
          label={`Only the promoted instance of ${target}`}
          disabled={isFixed}
          checked={isTargetPromoted}
          onChange={(checked) => onChange({ ...constraint, isTargetPromoted: checked })}
        />
      )}
      {kind === "Order" && (
        <Checkbox
          label="They stop in the reverse order"
          checked={isSymmetrical}
          onChange={(checked) => onChange({ ...constraint, isSymmetrical: checked })}
        />
      )}
    </>
  );
}
