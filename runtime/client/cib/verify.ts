// Verifies a CIB without a cluster. Agents, programs and timing, which a node would check, are checked against this
// machine.

import { type ConfigurationDiagnostic, configurationDiagnostics } from "../../advice/checks/configuration/list.ts";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { capacityProblems } from "../../model/capacity.ts";
import { lastWritten } from "../../model/cib/moment.ts";
import { quorumProblemsOfFile } from "../../model/two-nodes.ts";
import type { Diagnostic } from "../../model/validate/diagnostic.ts";
import { sizeProblem } from "../../model/validate/size.ts";
import { AGENT_DIRECTORIES, FENCE_DIRECTORIES } from "../../os/paths.ts";
import { bundledManifest, checkUse, InstalledFenceAgents, OcfAgents } from "../../plugin-host/describing.ts";
import { uncarriedProblems } from "./carried-state.ts";
import { type Exists, missingPrograms } from "./programs.ts";
import { localTimeoutProblems } from "./watchdog-timeout.ts";

/** All are warnings: the nodes may have what this machine lacks, and their quorum settings are not in the CIB. */
export function environmentProblems(cib: Element, exists?: Exists): Diagnostic[] {
  const configuration = childNamed(cib, "configuration");
  if (configuration === undefined) return [];
  return [...quorumProblemsOfFile(configuration), ...missingPrograms(cib, exists)];
}

export async function verifyCib(cib: Element): Promise<ConfigurationDiagnostic[]> {
  const tooLarge = sizeProblem(cib);
  if (tooLarge !== undefined) return [tooLarge];

  return [
    // Rules are evaluated at the time of the file's last change, and the next plan is assumed to be made now.
    ...(await configurationDiagnostics(cib, lastWritten(cib), "all", Date.now())),
    ...capacityProblems(cib),
    ...(await unusable(cib)),
    ...environmentProblems(cib),
    ...(await localTimeoutProblems(cib)),
    ...uncarriedProblems(cib),
  ];
}

/** Problems with the bundled plugins and with the agents of this machine. */
async function unusable(cib: Element): Promise<readonly Diagnostic[]> {
  const configuration = childNamed(cib, "configuration");
  const installed = new OcfAgents(AGENT_DIRECTORIES, {});
  const fenceAgents = new InstalledFenceAgents(FENCE_DIRECTORIES);
  return configuration === undefined
    ? []
    : await checkUse(
        configuration,
        bundledManifest,
        (agent) => installed.lookup(agent),
        (type) => fenceAgents.lookup(type),
      );
}
