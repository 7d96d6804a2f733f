// The last stage of a corosync.conf or ha.cf import: identifies the local node, renders the file, and lists the next
// steps.

import { dirname, join } from "node:path";
import { formatNodeFile } from "../../node/config/node-file.ts";
import type { ConfigFile } from "../../protocol/config-schema.ts";
import type { Imported, ImportNote } from "./findings.ts";
import type { LocalHost } from "./local-host.ts";
import { type ImportRequest, type Member, ownName } from "./members.ts";
import { KEY_FILE, nodeFileProblem, STATE_DIRECTORY } from "./node-file.ts";

export interface FoundCluster {
  readonly findings: readonly ImportNote[];
  /** Required information that is missing. */
  readonly gaps: readonly string[];
  readonly members: readonly Member[];
  readonly cluster: string;
  /** The other keys of the node's configuration. */
  readonly rest: Omit<ConfigFile, "cluster" | "node" | "nodes" | "keyFile" | "stateDirectory">;
  /** A decision to make before the file is used. */
  readonly firstStep?: string;
  /** What to do with the previous cluster stack before Systole starts. */
  readonly lastStep: string;
  readonly request: ImportRequest;
  readonly local: LocalHost;
}

/** The last step when Systole replaces another stack. */
export const replacing = (stack: string): string =>
  `Stop ${stack} on all nodes before you start Systole: docs/topics/migrate.md has all steps.`;

/** Renders the node's configuration. The content is empty if required information is missing. */
export function finishNodeFile(found: FoundCluster): Imported {
  const { findings, members, cluster, rest, lastStep, request, local } = found;
  const self = found.gaps.length > 0 || members.length === 0 ? undefined : ownName(request.node, members, local);
  const gaps = self !== undefined && "gap" in self ? [self.gap] : [...found.gaps];
  if (self === undefined || "gap" in self) return { findings, gaps, content: "", summary: "", steps: [] };

  const content = formatNodeFile({
    cluster,
    node: self.name,
    nodes: members,
    keyFile: KEY_FILE,
    stateDirectory: STATE_DIRECTORY,
    ...rest,
  });
  const problem = nodeFileProblem(content);
  if (problem !== undefined) gaps.push(problem);

  const key = join(dirname(request.out), KEY_FILE);
  return {
    findings,
    gaps,
    content,
    summary: `the configuration of node ${self.name}`,
    steps: [
      ...(found.firstStep === undefined ? [] : [found.firstStep]),
      `Create the cluster key on one node, and copy it to the others: systole key new ${key}`,
      `Copy the configuration to the other nodes, and change only "node" there.`,
      `Check it on each node: systole node --check ${request.out}`,
      lastStep,
    ],
  };
}
