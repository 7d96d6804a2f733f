// Scenario for a deployment that removes or breaks a file of the service while it runs.

import type { CapabilityCall } from "../capability-call.ts";
import { recordEvidence, violation } from "../evidence.ts";
import { Advice } from "../finding.ts";
import { timeoutMsOf } from "../timeouts.ts";
import { BASE_FILES } from "./probes.ts";
import { prepareFor, type ScenarioContext, type Scenarios } from "./setup.ts";
import { failureOf } from "./timeouts.ts";

/**
 * Files that belong to the running service and not to a deployment, even if the fake world has them from the beginning.
 */
const RUNTIME_FILES = /^(\/var)?\/run\/|\.(pid|lock)$/;

const DAMAGES = { "was missing": undefined, "was empty": "", "had a syntax error": "<<<<<<< {\n" } as const;

/**
 * The deployed files that `stop` reads: those that existed before `start`, and are unchanged since. Maps each path to
 * the request that reads it.
 */
async function deployedFiles(context: ScenarioContext): Promise<Map<string, CapabilityCall>> {
  const installed = (await context.enter()).harness.world.files;
  const agent = await prepareFor(context, "stop");
  const running = new Map(agent.harness.world.files);
  const reads = (await agent.call("stop")).call.requests.filter(({ name }) => /^fs\.(read|stat)/.test(name));

  const isDeployed = (path: string): boolean =>
    installed.has(path) &&
    installed.get(path) === running.get(path) &&
    !BASE_FILES.test(path) &&
    !RUNTIME_FILES.test(path);
  return new Map(reads.map((read) => [String(read.args[0]), read] as const).filter(([path]) => isDeployed(path)));
}

export const DEPLOYMENT_SCENARIOS = {
  async "stop-needs-no-file"(context) {
    for (const [path, read] of await deployedFiles(context)) {
      for (const [what, text] of Object.entries(DAMAGES)) {
        const agent = await prepareFor(context, "stop");
        const { world } = agent.harness;
        const hasDaemon = world.daemon() !== undefined;
        const original = world.files.get(path) ?? "";

        if (text === undefined) world.files.delete(path);
        else world.files.set(path, text);
        const result = await agent.call("stop", { timeoutMs: timeoutMsOf(agent.spec.timeouts?.stop), isTrial: true });
        // The check of the outcome must not depend on the file.
        world.files.set(path, original);

        recordEvidence();
        const failure = await failureOf(agent, result);
        if (failure === undefined) continue;
        const seen = `when ${path} ${what}, \`stop\` ${failure}`;
        // Without a daemon to signal, the file may be the only way to the service, as credentials are.
        if (!hasDaemon)
          throw new Advice(
            `A node would be fenced: ${seen.replace(/\.$/, "")}. Use a default, or keep what \`stop\` needs in \`ctx.state\`.`,
          );
        throw violation(seen, read.trace, agent.sourceOf("stop"));
      }
    }
  },
} satisfies Scenarios;
