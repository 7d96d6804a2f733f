// The buttons that change the cluster, for use in the views. They render nothing for a read-only user or in a saved
// report, and are disabled while the page has no live connection.

import type { ComponentChildren } from "preact";
import type { LeftBehind, NodeStatus, ResourceStatus } from "../../model/status/schema.ts";
import type { Action } from "../../web/actions/contract.ts";
import { isAdministrator, snapshot } from "../data/state.ts";
import { Icon } from "../ui/icon.tsx";
import { CreateConstraintForm, EditConstraintForm } from "./constraint-form.tsx";
import { MoreMenu, TaskButton } from "./menu.tsx";
import { MoveForm } from "./move-form.tsx";
import { PropertiesForm } from "./properties-form.tsx";
import { CreateForm, EditForm } from "./resource-forms.tsx";
import { allResources } from "./resources.ts";
import type { Task } from "./task.ts";

function forAdministrators<Props>(render: (props: Props) => ComponentChildren) {
  return (props: Props) => (isAdministrator.value ? render(props) : null);
}

function button(text: ComponentChildren, opens: Task, classes = "") {
  return (
    <TaskButton opens={opens} class={classes}>
      {text}
    </TaskButton>
  );
}

function actionButton(text: ComponentChildren, title: string, action: Action, classes?: string) {
  return button(text, { title, action }, classes);
}

export const ResourceActions = forAdministrators(({ resource: status }: { resource: ResourceStatus }) => {
  const { id: resource, disabled, orphan, agent } = status;
  if (orphan) return <CleanupButton resource={resource} />;
  const kind = agent?.startsWith("stonith:") ? "fence-device" : "resource-agent";
  const isActive = allResources([status]).some(({ activities }) => activities.some(({ role }) => role !== "Stopped"));
  const simple = (verb: string, action: "start" | "stop" | "restart" | "cleanup") =>
    actionButton(verb, `${verb} ${resource}`, { action, resource });
  return (
    <>
      {disabled ? simple("Start", "start") : simple("Stop", "stop")}
      {isActive && simple("Restart", "restart")}
      {button("Move", { title: `Move ${resource}`, form: (props) => <MoveForm {...props} resource={status} /> })}
      {button("Edit", {
        title: `Edit ${resource}`,
        form: (props) => <EditForm {...props} kind={kind} resource={resource} />,
      })}
      <MoreMenu of={resource}>
        {simple("Clean up", "cleanup")}
        {actionButton("Clear moves", `Clear the moves of ${resource}`, { action: "clear", resource })}
        {actionButton("Delete", `Delete ${resource}`, { action: "delete", kind, resource }, "danger")}
      </MoreMenu>
    </>
  );
});

export const CleanupButton = forAdministrators(({ resource }: { resource: string }) =>
  actionButton("Clean up", `Clean up ${resource}`, { action: "cleanup", resource }, "small"),
);

export const NodeActions = forAdministrators(
  ({ node: { name: node, state, standby, maintenance } }: { node: NodeStatus }) => (
    <>
      {standby
        ? actionButton("End standby", `End the standby of ${node}`, { action: "online", node }, "small")
        : actionButton("Standby", `Put ${node} in standby`, { action: "standby", node }, "small")}
      <MoreMenu of={node} isSmall>
        {maintenanceButton(!maintenance, node)}
        {actionButton("Fence: power off", `Power ${node} off`, { action: "fence", node, power: "off" }, "danger")}
        {actionButton("Fence: reboot", `Reboot ${node}`, { action: "fence", node, power: "reboot" }, "danger")}
        {(state === "unclean" || state === "pending") &&
          actionButton(
            "Confirm that it is off",
            `Confirm that ${node} is powered off`,
            { action: "confirm-fence", node },
            "danger",
          )}
      </MoreMenu>
    </>
  ),
);

export const ClusterActions = forAdministrators(() => (
  <>
    {maintenanceButton(!snapshot.value?.status.maintenance)}
    {button("Properties", { title: "Edit the cluster properties", form: (props) => <PropertiesForm {...props} /> })}
  </>
));

function maintenanceButton(enabled: boolean, node?: string) {
  const text = enabled ? "Start maintenance" : "End maintenance";
  const action: Action = { action: "maintenance", enabled, ...(node && { node }) };
  return actionButton(text, `${text} of ${node ?? "the cluster"}`, action);
}

/**
 * The button that ends a move, standby or maintenance that is still in effect. A stop of the whole cluster has no
 * button: it is ended on the command line.
 */
export const LeftBehindAction = forAdministrators(({ item }: { item: LeftBehind }) => {
  const action = remedyOf(item);
  const text = item.kind === "move" ? "Clear move" : `End ${item.kind}`;
  return action && actionButton(text, `${text}: ${item.text}`, action, "small");
});

function remedyOf({ kind, node, resource, metaAttribute }: LeftBehind): Action | undefined {
  if (resource !== undefined) {
    if (metaAttribute === undefined) return { action: "clear", resource };
    return { action: "update", kind: "resource-agent", resource, parameters: {}, meta: { [metaAttribute]: "" } };
  }
  if (node !== undefined)
    return kind === "standby" ? { action: "online", node } : { action: "maintenance", enabled: false, node };
  return kind === "maintenance" ? { action: "maintenance", enabled: false } : undefined;
}

function createButton(noun: string, form: Extract<Task, { form: unknown }>["form"], classes?: string) {
  const text = (
    <>
      <Icon name="plus" /> Add {noun}
    </>
  );
  return button(text, { title: `Add a ${noun}`, form }, classes);
}

export const CreateResourceButton = forAdministrators(() =>
  createButton("resource", (props) => <CreateForm {...props} kind="resource-agent" />, "primary"),
);

export const CreateFenceDeviceButton = forAdministrators(() =>
  createButton("fence device", (props) => <CreateForm {...props} kind="fence-device" />),
);

export const CreateConstraintButton = forAdministrators(({ resource }: { resource?: string }) =>
  createButton("constraint", (props) => <CreateConstraintForm {...props} resource={resource} />, resource && "small"),
);

/** Edit and delete. */
export const ConstraintActions = forAdministrators(({ id }: { id: string }) => (
  <span class="action-buttons">
    {button(
      "Edit",
      { title: `Edit the constraint ${id}`, form: (props) => <EditConstraintForm {...props} id={id} /> },
      "small",
    )}
    {actionButton("Delete", `Delete the constraint ${id}`, { action: "remove-constraint", id }, "small danger")}
  </span>
));

export const UndoButton = forAdministrators(({ number }: { number: number }) => {
  const text = (
    <>
      <Icon name="undo" /> Undo
    </>
  );
  return actionButton(text, `Undo change ${number}`, { action: "undo", number }, "small");
});
