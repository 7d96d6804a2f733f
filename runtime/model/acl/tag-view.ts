// Builds the XPaths that select what an operator of a tag's resources may read and write. They look the tag up each
// time, so they follow its changes.

import { UNFENCED } from "../cib/unfenced-mode.ts";
import { ACTIVATION_PREFIX } from "../records/activation.ts";
import { CUT_OFF, KEPT_SERVICES, WATCHDOG_PROMISE } from "../records/node-records.ts";
import { RETRY_PREFIX } from "../records/retries.ts";

/**
 * A permission with the id VIEW_PREFIX + TAG nominally reads `/cib`, but rules.ts limits it to `tagView`. Ordinary
 * permissions could show a node without its history only by a denial, which would override the user's other roles.
 */
export const VIEW_PREFIX = "systole-view-";

/** How much of a selected element is shown. */
export type Extent = "element" | "subtree";

const CONFIGURATION = "/cib/configuration";
const NODE_STATE = "/cib/status/node_state";
const IS_CONNECTION = "@provider='pacemaker' and @type='remote'";
/** Fence devices and the connections of remote nodes. The state of the nodes depends on them. */
const DEVICES = `${CONFIGURATION}/resources//primitive[@class='stonith' or ${IS_CONNECTION}]`;
const CONNECTION_PARAMETERS = ["server", "addr", "port"];
/**
 * The readable meta attributes of a device. Without them, a device that is meant to be stopped would count as an
 * outage.
 */
const DEVICE_OPTIONS = ["target-role", "is-managed", "maintenance"];
/** The names of the node attributes that are about one resource begin with these. */
const RESOURCE_ATTRIBUTES = ["fail-count-", "last-failure-", "master-", RETRY_PREFIX];
/**
 * The readable node attributes and (RECORDS) cluster records. Without them, the status would be wrong. All others are
 * hidden, because they may be about any resource.
 */
const NODE_ATTRIBUTES = ["standby", "maintenance", "shutdown", "terminate", CUT_OFF, KEPT_SERVICES, WATCHDOG_PROMISE];
const RECORDS = ["systole-voters", "systole-arbiter", "systole-pair", "systole-quorum", UNFENCED, ACTIVATION_PREFIX];

const startsWithAny = (operand: string, prefixes: readonly string[]): string =>
  prefixes.map((prefix) => `starts-with(${operand},'${prefix}')`).join(" or ");

const hasAnyName = (names: readonly string[]): string => names.map((name) => `@name='${name}'`).join(" or ");

/**
 * The XPaths of a tag's resources and of their location constraints. `isOwn` builds the condition that an id names one
 * of these resources, or a group or primitive within one.
 */
function pathsOf(tag: string) {
  const members = `${CONFIGURATION}/tags/tag[@id='${tag}']/obj_ref/@id`;
  const resources = `${CONFIGURATION}/resources//*[@id=${members}]`;
  const ids = [members, `${resources}/group/@id`, `${resources}//primitive/@id`];
  const isOwn = (id: string): string => ids.map((path) => `${id}=${path}`).join(" or ");
  return { resources, isOwn, locations: `${CONFIGURATION}/constraints/rsc_location[${isOwn("@rsc")}]` };
}

/**
 * The paths that a start, a stop, a restart and a move write. Parameters and agents are not writable, because that
 * would amount to root access.
 */
export function tagWrites(tag: string): { readonly operate: string; readonly move: string } {
  const { resources, locations } = pathsOf(tag);
  const isMove = startsWithAny("@id", ["cli-prefer-", "cli-ban-", "cli-handover-"]);
  return {
    operate: `${resources}//meta_attributes/nvpair[@name='target-role' or @name='systole-restarted'][not(@id-ref)]`,
    // A move may not set resource-discovery: without probes, a resource could run twice.
    move: `${locations}[${isMove}][not(@resource-discovery or @rsc-pattern)]`,
  };
}

/**
 * The readable paths: the tag's resources with their history, and what a status needs of the cluster around them.
 * `implied`: the ids of their implicit resources.
 */
export function tagView(tag: string, implied: readonly string[]): Readonly<Record<Extent, readonly string[]>> {
  const { resources, isOwn, locations } = pathsOf(tag);
  const isShown = (id: string): string => `${isOwn(id)} or ${id}=${DEVICES}/@id`;
  const isInstance = (id: string): string => `${isShown(id)} or ${isShown(`substring-before(${id},':')`)}`;
  const isNodeState = hasAnyName(NODE_ATTRIBUTES);
  const properties = `${CONFIGURATION}/crm_config/*`;
  const nodes = `${CONFIGURATION}/nodes/node`;
  const attributes = `${NODE_STATE}/transient_attributes/*/nvpair`;

  return {
    element: [
      ...["/cib", "/cib/status", NODE_STATE, properties, nodes],
      ...["crm_config", "nodes", "resources", "constraints"].map((name) => `${CONFIGURATION}/${name}`),
      DEVICES,
    ],
    subtree: [
      `${properties}/nvpair[not(starts-with(@name,'systole-')) or ${startsWithAny("@name", RECORDS)}] | ${properties}/rule`,
      `${nodes}/instance_attributes/nvpair[${isNodeState}] | ${attributes}[${isNodeState}]`,
      `${CONFIGURATION}/rsc_defaults | ${CONFIGURATION}/op_defaults | ${CONFIGURATION}/tags/tag[@id='${tag}']`,
      `${resources} | ${locations}`,
      `${DEVICES}/meta_attributes/nvpair[${hasAnyName(DEVICE_OPTIONS)}]`,
      `${CONFIGURATION}/resources//primitive[${IS_CONNECTION}]/instance_attributes/nvpair[${hasAnyName(CONNECTION_PARAMETERS)}]`,
      `${CONFIGURATION}/resources/template[@id=${resources}/@template or @id=${resources}//primitive/@template]`,
      `${NODE_STATE}/lrm/lrm_resources/lrm_resource[${isInstance("@id")}]`,
      ...implied.flatMap((id) => [
        `${NODE_STATE}/lrm/lrm_resources/lrm_resource[@id='${id}']`,
        `${attributes}[${startsWithAny("@name", [`fail-count-${id}#`, `last-failure-${id}#`])}]`,
      ]),
      ...RESOURCE_ATTRIBUTES.map((prefix) => {
        const rest = `substring-after(@name,'${prefix}')`;
        return `${attributes}[${isInstance(rest)} or ${isShown(`substring-before(${rest},'#')`)}]`;
      }),
    ],
  };
}
