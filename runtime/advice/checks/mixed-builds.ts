// Finds the members that do not run the newest build of their cluster.

import { isLaterRelease } from "../../os/version.ts";
import type { ApiResult, StatusReport } from "../../protocol/control/schema.ts";
import type { Problem } from "../problem.ts";
import { problem } from "../table.ts";

interface Build {
  readonly node: string;
  /** Undefined if the node did not respond. */
  readonly version: string | undefined;
  /** Taken from the view, so it is known even for a node that did not respond. */
  readonly featureLevel: number;
}

/** Compares by feature level, then by release. */
function isNewer(build: Build, other: Build): boolean {
  if (build.featureLevel !== other.featureLevel) return build.featureLevel > other.featureLevel;
  if (build.version === undefined || other.version === undefined) return false;
  return isLaterRelease(build.version, other.version);
}

function differenceText(build: Build, newest: Build): string | undefined {
  if (build.version !== undefined && newest.version !== undefined && build.version !== newest.version)
    return `This node runs release ${build.version}, and ${newest.node} runs ${newest.version}.`;
  if (build.featureLevel === newest.featureLevel) return undefined;
  return `This node runs a release of feature level ${build.featureLevel}, and ${newest.node} one of level ${newest.featureLevel}.`;
}

export function mixedBuilds(
  { node: local, nodes, standing }: StatusReport,
  reports: ApiResult<"checkup">["nodes"],
): Problem[] {
  const builds: Build[] = [{ node: local.name, version: local.version, featureLevel: local.featureLevel }];
  for (const { node, answer } of reports.filter((report) => report.node !== local.name)) {
    const id = nodes.find(({ name }) => name === node)?.id;
    const featureLevel = standing?.view.members.find((member) => member.id === id)?.featureLevel;
    builds.push({ node, version: answer?.version, featureLevel: featureLevel ?? local.featureLevel });
  }

  const newest = builds.reduce((best, build) => (isNewer(build, best) ? build : best));
  const restart = "systole stop --keep-services && systemctl start systole";

  return builds.flatMap((build) => {
    const difference = differenceText(build, newest);
    if (difference === undefined) return [];

    const advice = isNewer(newest, build)
      ? { text: `${difference} Install the newer one here, and restart the node.`, command: restart }
      : { text: `${difference} Upgrade the node that has the older commit.`, command: "systole --version" };
    return problem("release-differs", build.node, advice.text, advice.command);
  });
}
