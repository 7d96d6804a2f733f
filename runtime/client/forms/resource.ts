// The forms that create and edit a resource or a fence device. They hold no secret.

import { assert } from "../../kernel/assert.ts";
import { childNamed, childrenNamed, type Element, withChildren } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { shortName } from "../../model/agent-names.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { idOf } from "../../model/cib/elements.ts";
import { lastWritten } from "../../model/cib/moment.ts";
import { readParameters, readPrimitive, readResource } from "../../model/cib/resources.ts";
import { metaTarget } from "../../model/edits/meta.ts";
import { competingSets, type OptionTarget, parametersOf, readOptions } from "../../model/edits/options.ts";
import { findResource, type ResourcePlace } from "../../model/edits/plan.ts";
import { isFenceAgent } from "../../model/plugin-kinds.ts";
import { orThrow } from "../../os/errors.ts";
import { findAgent, findDevice } from "../agents.ts";
import type { Base } from "../change/types.ts";
import type { Connection } from "../connection.ts";
import { ignoring } from "../errors.ts";
import { findPlugin } from "../plugins/catalogue.ts";
import { queryCib } from "../session.ts";
import type { AgentKind } from "./agents.ts";
import { type Field, HOST_FIELDS, metaFields, parameterFields, withValues } from "./fields.ts";
import { isMonitor, timeoutFields } from "./timeouts.ts";

export interface ResourceForm {
  readonly parameters: readonly Field[];
  /** Of a fence device: the parameters that name its nodes. */
  readonly hosts: readonly Field[];
  readonly meta: readonly Field[];
  /** Absent if there is not exactly one interval to edit. */
  readonly monitor?: Field;
}

export interface CreateForm extends ResourceForm {
  readonly isPromotable: boolean;
}

export interface EditForm extends ResourceForm {
  /** The configuration that the values are from. */
  readonly base: Base;
  readonly agent?: string;
  readonly timeouts: readonly Field[];
  /** About the settings that the form leaves alone. */
  readonly notes: readonly string[];
}

const MONITOR = { name: "monitor", type: "duration", required: false } as const;

/** @throws SystoleError `not-found` */
export async function createForm(connection: Connection, kind: AgentKind, agent: string): Promise<CreateForm> {
  const isDevice = kind === "fence-device";
  const { parameters = [], verbs = [] } = await describe(connection, agent, isDevice);
  return {
    parameters: parameterFields(parameters),
    hosts: isDevice ? HOST_FIELDS : [],
    meta: metaFields({}),
    monitor: { ...MONITOR, description: "The monitor interval.", default: isDevice ? "5min" : "10s" },
    isPromotable: verbs.includes("promote"),
  };
}

/** @throws SystoleError `not-found` */
export async function editForm(connection: Connection, id: string): Promise<EditForm> {
  const { cib, version } = await queryCib(connection);
  const place = orThrow(findResource(cib, id));
  const { name } = place.element;
  const base = { adminEpoch: version.adminEpoch, epoch: version.epoch };
  const meta = metaFields(readOptions(metaTarget(place)), name === "clone" || name === "master");
  const notesOn = (target: OptionTarget, fields: readonly Field[]) =>
    settingNotes(
      cib,
      place,
      target,
      fields.map((field) => field.name),
    );
  if (name !== "primitive")
    return { base, parameters: [], hosts: [], meta, timeouts: [], notes: notesOn(metaTarget(place), meta) };

  const configuration = configurationAt(cib, lastWritten(cib));
  const resource = readPrimitive(configuration, idOf(place.element));
  assert(resource !== undefined, "a primitive that has a place can be read");
  const agent = shortName(resource.config.attributes);
  const known = agent === undefined ? [] : await availableParameters(connection, agent, place.isFenceDevice);

  const target = parametersOf(place);
  const values = readOptions(target);
  const effective = readParameters(resource, configuration.input);
  const isInherited = (parameter: string) => effective.has(parameter) && !Object.hasOwn(values, parameter);
  const parameters = known.map((parameter) =>
    isInherited(parameter.name) ? { ...parameter, required: false, default: "" } : parameter,
  );
  const hosts = place.isFenceDevice ? HOST_FIELDS : [];
  const fields = withValues([...hosts, ...parameterFields(parameters, values)], values);

  const monitors = monitorsOf(place.element);
  const description = "The monitor interval. Without a value, it is not monitored.";
  const monitor = { ...MONITOR, description, ...given({ value: monitors[0]?.attributes["interval"] }) };
  const several = `It has ${monitors.length} monitors. Change them with "systole resource update --op".`;
  return {
    base,
    parameters: fields.slice(hosts.length),
    hosts: fields.slice(0, hosts.length),
    meta,
    timeouts: timeoutFields(place.element),
    notes: [...notesOn(target, fields), ...notesOn(metaTarget(place), meta), ...(monitors.length > 1 ? [several] : [])],
    ...given({ agent, monitor: monitors.length > 1 ? undefined : monitor }),
  };
}

/**
 * Notes about the attribute sets that the form does not edit: sets that may override `names`, and sets that the cluster
 * ignores.
 */
export function settingNotes(
  cib: Element,
  place: ResourcePlace,
  target: OptionTarget,
  names: readonly string[],
): string[] {
  const { config } = readResource(configurationAt(cib, lastWritten(cib)), place.element);
  const sets = childrenNamed(place.element, target.set);
  const used = sets.filter((set) => config.children.includes(set));
  const ignored = sets
    .filter((set) => !used.includes(set))
    .map(({ attributes }) => attributes["id-ref"] ?? attributes["id"]);
  return [
    ...competingSets(cib, { ...target, owner: withChildren(place.element, used) }, names),
    ...ignored.map(
      (id) =>
        `The cluster ignores the set "${id}" here, because an id-ref points outside this resource and its template. Enter its values in this form.`,
    ),
  ];
}

/** Describes an agent or device. A `fence_*` agent goes to `findPlugin`, because `findDevice` omits its parameters. */
function describe(connection: Connection, agent: string, isDevice: boolean) {
  if (!isDevice) return findAgent(connection, agent);
  return isFenceAgent(agent) ? findPlugin(connection, agent) : findDevice(connection, agent);
}

/** The agent's parameters. Empty if the agent is unavailable, so that its resource can still be edited. */
async function availableParameters(connection: Connection, agent: string, isDevice: boolean) {
  const ifMissing = ignoring("not-found", "plugin-invalid", "plugin-approval");
  return (await describe(connection, agent, isDevice).catch(ifMissing))?.parameters ?? [];
}

function monitorsOf(primitive: Element): Element[] {
  return childrenNamed(childNamed(primitive, "operations"), "op").filter(isMonitor);
}
