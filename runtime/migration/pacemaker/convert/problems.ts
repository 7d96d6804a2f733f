// Turns the problems that `cib verify` has found on this machine into findings of the migration. A resource that would
// not run, or a device that would not fence, blocks the migration.

import { findNodeState } from "../../../formats/simulate/status-edit.ts";
import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { ruleOf } from "../../../model/acl/rules.ts";
import { REMOTE_AGENT } from "../../../model/agent-names.ts";
import { OCF } from "../../../model/cib/ocf-codes.ts";
import { agentOf, type ConfiguredResource } from "../../../model/cib/resources.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { recordedResult } from "../../../model/history/entries.ts";
import { isTrue } from "../../../model/values/text.ts";
import { WATCHDOG } from "../../../model/watchdog.ts";
import { SHORT_TIMEOUT } from "../../../model/watchdog-timeout.ts";
import { isInAlertDirectory } from "../../../node/config/config.ts";
import { needsPacemaker } from "../../../plugin-host/describing.ts";
import { configuredPrimitives, isFenceDevice } from "../source/primitives.ts";
import { blocking, type Choices, difference, type MigrationNote, note, type Survey } from "../types.ts";
import type { Draft } from "./draft.ts";

type SurveyGap = Survey["problems"][number];

/** Codes of problems that the conversion resolves or reports itself. */
const CONVERTED: ReadonlySet<string> = new Set(["two-nodes", "state-not-carried", "no-fence-device", SHORT_TIMEOUT]);
const MISSING: ReadonlySet<string> = new Set(["plugin-missing", "program-missing"]);

/** False for a resource that Pacemaker keeps off this node, or has found not to be installed on it. */
function runsOn(cib: Element, node: string, id: string): boolean {
  const histories = childNamed(childNamed(findNodeState(cib, node), "lrm"), "lrm_resources")?.children ?? [];
  return histories
    .filter(({ attributes }) => attributes["id"]?.replace(/:\d+$/, "") === id)
    .some(({ children }) => children.some((entry) => recordedResult(entry) !== OCF.notInstalled));
}

/** The conversion adds the directory of such an alert's program to `alertFolders`. */
function needsAlertFolder(cib: Element, id: string): boolean {
  return childrenNamed(configSection(cib, "alerts"), "alert").some(
    ({ attributes }) => attributes["id"] === id && !isInAlertDirectory(attributes["path"] ?? ""),
  );
}

export function problemFindings(draft: Draft, survey: Survey, surveyed: Element, choices: Choices): MigrationNote[] {
  const primitives = new Map(configuredPrimitives(draft.cib).map((primitive) => [primitive.id, primitive]));

  const judge = ({ severity, code, element, id = "", text }: SurveyGap): MigrationNote[] => {
    const primitive = element === "primitive" ? primitives.get(id) : undefined;
    const agent = primitive?.config.attributes ?? {};
    // Skip what the conversion takes care of: those codes, watchdog devices, and the directories of alert programs.
    const isAllowedNow = element === "alert" && code === "program-missing" && needsAlertFolder(surveyed, id);
    if (CONVERTED.has(code) || agent["type"] === WATCHDOG || isAllowedNow) return [];

    const named = id === "" ? text : `${id}: ${text}`;
    // Some agents work without Pacemaker only while Corosync keeps running.
    if (needsPacemaker(agent) !== undefined && needsPacemaker(agent, "corosync") === undefined)
      return choices.keepsCorosync ? [] : [blocking(code, `${named} Add --transport corosync.`)];

    if (code === "not-promotable") {
      const takeover = agent["class"] === "ocf" ? "" : " Pacemaker ignores this resource, but Systole would start it.";
      return [blocking(code, text + takeover)];
    }

    // A missing agent or program blocks only if this node may need it.
    const isNeeded = primitive !== undefined && (isFenceDevice(primitive) || runsOn(surveyed, survey.node, id));
    const blocks = severity === "error" || code === "agent-unsupported" || (MISSING.has(code) && isNeeded);
    return [blocks ? blocking(code, named) : remark(code, named)];
  };
  return [...survey.problems.flatMap(judge), ...aclFindings(draft), ...packageNotes([...primitives.values()])];
}

/** The finding for a problem that does not block. */
export function remark(code: string, text: string): MigrationNote {
  return code === "constraint-enforced" || code === "grant-missing" ? difference(code, text) : note(code, text);
}

function packageNotes(primitives: readonly ConfiguredResource[]): MigrationNote[] {
  const agents = [...new Set(primitives.map(agentOf))].filter(
    (agent) => agent.startsWith("ocf:pacemaker:") && agent !== REMOTE_AGENT,
  );
  const text = `Pacemaker's packages have the agents ${agents.join(", ")}. Keep them installed, with their units disabled.`;
  return agents.length === 0 ? [] : [note("pacemaker-agents", text)];
}

function aclFindings({ cib, properties }: Draft): MigrationNote[] {
  if (!isTrue(properties.values.get("enable-acl"))) return [];

  const permissions = childrenNamed(configSection(cib, "acls"), "acl_role").flatMap((role) =>
    childrenNamed(role, "acl_permission").map(ruleOf),
  );
  const unusable = permissions
    .filter(({ paths }) => paths === undefined)
    .map(({ id }) =>
      blocking("acls", `The XPath of the ACL permission "${id}" cannot be used. Rewrite it (docs/operate/acls.md).`),
    );
  const text =
    'ACLs stay in force. Their users need the group "systole-admin" in place of "haclient", or "systole" if they only read (docs/operate/acls.md).';
  return [...unusable, note("acls", text)];
}
