// Creates resources and fence devices. The agent is checked before anything changes.

import { cautions } from "../../advice/table.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import { type Element, element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { createEdits, type GroupPlace, type NewResource } from "../../model/edits/create.ts";
import { findStatus } from "../../model/edits/move.ts";
import { pairSet } from "../../model/edits/new-elements.ts";
import type { OperationSpec } from "../../model/edits/operation-syntax.ts";
import { type EditResult, resourcePlaces, withCautions } from "../../model/edits/plan.ts";
import { clusterStatus } from "../../model/status.ts";
import { type Agent, findAgent, findDevice, refuseMissing } from "../agents.ts";
import { type Pairs, toPairs } from "../arguments.ts";
import { checkAgents } from "../change/agent-check.ts";
import { Change } from "../change/change.ts";
import { usage } from "../errors.ts";
import type { IfMissing } from "../existing/compare.ts";
import { existingResource } from "../existing/elements.ts";
import type { Session } from "../session.ts";
import { siteDefaultsFor } from "./site-defaults.ts";
import { dependencyWarnings, type UnitAdvice, unitAdvice } from "./unit-advice.ts";

const SERVICE_MONITOR = "10s";
/** Each monitor logs in to the device, and many devices tolerate few logins. */
const DEVICE_MONITOR = "5min";

export interface CreateOptions extends IfMissing {
  readonly id: string;
  /** `nginx`, `ocf:heartbeat:IPaddr2`, `systemd:postfix`; for a fence device `pdu` or `fence_ipmilan`. */
  readonly agent: string;
  readonly parameters?: Pairs;
  readonly meta?: Pairs;
  readonly operations?: readonly OperationSpec[];
  /** The interval, or false for no monitor. Default: 10s, and 5min for a fence device. */
  readonly monitor?: string | false;
  readonly group?: GroupPlace;
  readonly clone?: "clone" | "promotable";
  readonly disabled?: boolean;
  /** The only nodes on which it may run, the preferred one first. */
  readonly on?: readonly string[];
  /** Accepts an agent that is missing or cannot promote, and unknown or missing parameters. */
  readonly force?: boolean;
}

export async function createResource(session: Session, options: CreateOptions): Promise<Change> {
  return create(session, options, await findAgent(session, options.agent, options.force), SERVICE_MONITOR);
}

export async function createDevice(session: Session, options: CreateOptions): Promise<Change> {
  return create(session, options, await findDevice(session, options.agent, options.force), DEVICE_MONITOR);
}

function createAsAdvised(cib: Element, resource: NewResource, advice: UnitAdvice): EditResult {
  const { id, agent, params } = resource;
  const primitive = element("primitive", { id, ...agent }, pairSet("instance_attributes", id, params, String));
  const site = siteDefaultsFor(primitive, cib);

  const { timeouts, warnings } = advice;
  const planned = createEdits(cib, { ...resource, timeouts, params: [...params, ...Object.entries(site)] });
  return "refused" in planned ? planned : withCautions(planned, warnings);
}

/**
 * Whether the new resource will stay on the node of its first start. If its data exists already, that is most likely
 * where the operator works.
 */
async function hasLocalData(session: Session, before: Element, created: EditResult): Promise<boolean> {
  const edited = "refused" in created ? undefined : applyEdits(before, created.edits);
  if (!edited?.ok) return false;

  const { dataWarnings } = await import("../change/data-warnings.ts");
  return (await dataWarnings(session, { before, after: edited.cib })).some(({ code }) => code === "local-data");
}

/** A repeated request does not wait for a resource that an operator has stopped. */
function isDisabled(cib: Element, id: string): boolean {
  return resourcePlaces(cib).has(id) && findStatus(clusterStatus(cib).resources, id)?.disabled === true;
}

function create(session: Session, options: CreateOptions, agent: Agent, defaultMonitor: string): Change {
  const {
    id,
    operations = [],
    monitor = defaultMonitor,
    group,
    clone,
    disabled = false,
    on = [],
    force = false,
  } = options;
  if (group !== undefined && clone !== undefined)
    throw usage("A member of a group cannot be a clone of its own. Clone the whole group.");

  const resource: NewResource = {
    id,
    agent: agent.attributes,
    params: toPairs(options.parameters),
    meta: toPairs(options.meta),
    timeouts: agent.timeouts,
    operations,
    cloneMeta: agent.cloneMeta ?? {},
    disabled,
    on,
    anyName: force,
    ...given({ monitor: monitor === false ? undefined : monitor, group, clone }),
  };

  if (!force) refuseMissing(agent, new Set(resource.params.map(([name]) => name)));

  const otherwise = `"${id}" stays in the configuration.`;
  let advice: UnitAdvice | undefined;
  return new Change(session, {
    async edit(cib) {
      const existing = options.ifMissing && existingResource(cib, resource, options.monitor);
      if (existing) return existing;

      advice ??= await unitAdvice(session, cib, { ...resource, agent });
      const created = createAsAdvised(cib, resource, advice);
      const isFree = on.length === 0 && group === undefined && clone === undefined && !disabled;
      const isLocal = isFree && (await hasLocalData(session, cib, created));
      return isLocal ? createAsAdvised(cib, { ...resource, home: session.hello.node }, advice) : created;
    },
    check: async (before, after) => [
      ...(await checkAgents(session, force)(before, after)),
      ...(advice === undefined ? [] : cautions(dependencyWarnings(after, id, advice))),
    ],
    goal: (cib) => (disabled || isDisabled(cib, id) ? undefined : { kind: "running", resources: [id], otherwise }),
    force,
  });
}
