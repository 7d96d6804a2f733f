// Checks whether the addresses could be added on this node, and whether clients would then reach them.

import { isAgentError, type PreflightResult } from "systole/sdk";
import { readAddresses } from "./addresses.ts";
import { linkOfOtherNode } from "./cluster-link.ts";
import { readInterface } from "./interface.ts";
import type { Configured } from "./manifest.ts";
import { candidateDevices, onlyDevice } from "./subnet.ts";

async function interfaceProblem({ run }: Configured, device: string): Promise<string | undefined> {
  const found = await readInterface(run, device);
  if (found === undefined) return `There is no interface ${device}. Correct the parameter device, or leave it out.`;
  if (!found.up) return `Interface ${device} is down: \`ip link set ${device} up\`, or repair its link.`;
  return found.carrier ? undefined : `${device} has no carrier. Check its cable and switch.`;
}

export async function preflight(ctx: Configured): Promise<PreflightResult> {
  const { params, run } = ctx;
  const addresses = readAddresses(params.address, params.prefix);
  const refusal = await linkOfOtherNode(ctx, addresses);
  if (refusal !== undefined) return { notReady: refusal, cause: "local" };

  let candidates: readonly string[] = [];
  try {
    candidates = params.device === undefined ? await candidateDevices(run, addresses) : [params.device];
    const device = onlyDevice(candidates, params.address);
    const problem = await interfaceProblem(ctx, device);
    return problem === undefined ? "ready" : { notReady: problem, cause: "interface" };
  } catch (error) {
    if (!isAgentError(error) || error.code !== "arguments") throw error;
    // Another virtual IP may bring the subnet.
    return { notReady: error.message, cause: candidates.length === 0 ? "address" : "interface" };
  }
}
