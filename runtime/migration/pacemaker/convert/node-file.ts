// Derives this node's configuration file from corosync.conf, the CIB and the operator's settings.

import { isIP } from "node:net";
import { dirname, isAbsolute, normalize } from "node:path";
import { withSettings } from "../../../client/cluster/settings.ts";
import { childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { given } from "../../../kernel/objects.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { ALERT_DIRECTORIES, isInAlertDirectory, parseConfigFile } from "../../../node/config/config.ts";
import { formatNodeFile } from "../../../node/config/node-file.ts";
import { SystoleError } from "../../../os/errors.ts";
import { DEFAULT_DIRECTORY } from "../../../os/paths.ts";
import type { ConfigFile } from "../../../protocol/config-schema.ts";
import { importCorosync } from "../../import/corosync.ts";
import { parseCorosyncFile } from "../../import/corosync-file.ts";
import { type CorosyncSettings, corosyncSettings } from "../../import/corosync-settings.ts";
import type { LocalHost } from "../../import/local-host.ts";
import type { GivenAddresses } from "../../import/members.ts";
import { blocking, type Choices, difference, note, type Survey } from "../types.ts";
import type { Draft } from "./draft.ts";
import { clusterNodes } from "./state.ts";

const NODE_FILE = `${DEFAULT_DIRECTORY}/node.json`;

export function surveyedCorosync({ corosyncConf }: Survey): CorosyncSettings {
  // No nodes are named on the command line (0), and Corosync is not assumed to stay in use (false).
  return corosyncSettings(parseCorosyncFile(corosyncConf), 0, false);
}

/** The addresses of the nodes that corosync.conf lists without a name, by the name that the CIB has for them. */
function addressesByName(corosync: CorosyncSettings, cib: Element): GivenAddresses {
  const entries = clusterNodes(cib).flatMap(({ id, name }) => {
    const listed = corosync.nodes.find((node) => `${node.id}` === id && node.name === undefined);
    const addresses = (listed?.hosts ?? []).flatMap((host) => (host !== undefined && isIP(host) !== 0 ? [host] : []));
    return addresses.length > 0 && addresses.length === listed?.hosts.length ? [[name, addresses] as const] : [];
  });
  return new Map(entries);
}

/**
 * The `alertFolders` setting that the alerts need, if any. Pacemaker runs an alert program from any directory, and
 * Systole only from listed ones.
 */
function alertFolders(draft: Draft): string[] | undefined {
  const added = childrenNamed(configSection(draft.cib, "alerts"), "alert")
    .map(({ attributes: { path = "" } }) => normalize(path))
    .filter((path) => isAbsolute(path) && !isInAlertDirectory(path))
    .map((path) => dirname(path));
  if (added.length === 0) return undefined;

  const distinct = [...new Set(added)];
  draft.report(note("alert-folders", `"alertFolders" allows the alert programs in ${distinct.join(", ")}.`));
  return [...ALERT_DIRECTORIES, ...distinct];
}

function checkMembers(draft: Draft, { nodes }: ConfigFile): void {
  const inCib = clusterNodes(draft.cib).map(({ id, name }) => `${name} (id ${id})`);
  const inFile = nodes.map(({ id, name }) => `${name} (id ${id})`);
  if (inCib.toSorted().join() === inFile.toSorted().join()) return;

  const text = `The CIB has the nodes ${inCib.join(", ")}, but corosync.conf gives ${inFile.join(", ")}. Give each node its name and nodeid in the nodelist, and remove former nodes from the CIB.`;
  draft.report(blocking("nodes-differ", text));
}

/** @throws SystoleError if a node would refuse it */
export function checkedNodeFile(content: object): ConfigFile {
  return parseConfigFile(formatNodeFile(content), NODE_FILE);
}

function withChoices(imported: ConfigFile, { settings = [] }: Choices): object {
  const chooses = (key: string): boolean => settings.some(({ path }) => path[0] === "quorum" && path[1] === key);
  // An arbiter or two-node mode replaces the rule by which Corosync broke a tie.
  const replacesRule = chooses("arbiter") || chooses("twoNode");
  return withSettings(replacesRule ? { ...imported, quorum: undefined } : imported, settings);
}

/** Returns the node's configuration. Undefined if none can be made; a blocking finding then says why. */
export async function convertNodeFile(
  draft: Draft,
  survey: Survey,
  choices: Choices,
  local: LocalHost,
): Promise<ConfigFile | undefined> {
  try {
    const addresses = new Map([...addressesByName(surveyedCorosync(survey), draft.cib), ...(choices.addresses ?? [])]);
    const request = { keepsTransport: choices.keepsCorosync === true, node: survey.node, addresses, out: NODE_FILE };
    const { findings, gaps, content } = await importCorosync(survey.corosyncConf, request, local);

    // The quorum device is left out here, because quorum.ts reports on it.
    const devices = parseCorosyncFile(survey.corosyncConf).openings.filter(({ path }) => path === "quorum.device");
    const deviceLines = devices.map(({ line }) => line);
    const lost = findings.filter(({ verdict, line = 0 }) => verdict === "unsupported" && !deviceLines.includes(line));
    draft.report(...lost.map(({ text, says }) => difference("corosync-setting", `corosync.conf, "${text}": ${says}`)));
    draft.report(...gaps.map((gap) => blocking("corosync-incomplete", `corosync.conf: ${gap}`)));
    if (gaps.length > 0) return undefined;

    const imported = { ...parseConfigFile(content, NODE_FILE), ...given({ alertFolders: alertFolders(draft) }) };
    const nodeFile = checkedNodeFile(withChoices(imported, choices));
    checkMembers(draft, nodeFile);
    return nodeFile;
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    draft.report(blocking("node-file", `No configuration file can be made for this node: ${error.message}`));
    return undefined;
  }
}
