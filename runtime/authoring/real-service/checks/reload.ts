// The check of a reload with changed parameters. It takes the new values from the second instance (--sibling), because
// no other values are known to work.

import { isDeepStrictEqual } from "node:util";
import { recordEvidence } from "../../../../sdk/testing/conformance/evidence.ts";
import { NotChecked } from "../../../../sdk/testing/conformance/finding.ts";
import { type Bench, type Checks, needing, violation } from "../bench.ts";
import type { Resource } from "../resource.ts";

const RULE = "applies-new-parameters";
/** Capability calls that cannot pass a new value to a running service. */
const WITHOUT_VALUE = /^(daemon\.|state\.|processes\.|sleep|fs\.(read|stat|list))/;

/**
 * Reloads with the parameters of `changed`, and compares the daemon's command line with the one that a restart gives
 * it. A difference is a violation only if the reload made no call that could have passed the values in another way.
 */
async function expectApplied({ agent, service }: Bench, changed: Resource, when: string): Promise<void> {
  const earlierCalls = agent.calls.length;
  const failure = await changed.call("reload");
  if (failure !== undefined) throw new NotChecked(`${when}, ${failure}`);
  const sentNoValuesToDaemon = agent.calls.slice(earlierCalls).every((name) => WITHOUT_VALUE.test(name));
  const { isActive, text } = await changed.monitor();
  // The first two members of `launch` are the program and its arguments.
  const commandAfterReload = service.daemon()?.launch.slice(0, 2);

  // A restart shows what these parameters should have done.
  const notRestarted = (await changed.operate("stop")) ?? (await changed.operate("start"));
  if (notRestarted !== undefined) throw new NotChecked(`${when}, ${notRestarted}`);
  if (!isActive) throw violation(RULE, when, `\`reload\` succeeded, and then ${text}`);

  if (isDeepStrictEqual(commandAfterReload, service.daemon()?.launch.slice(0, 2))) recordEvidence();
  else if (sentNoValuesToDaemon)
    throw violation(RULE, when, "`reload` succeeded, and the daemon kept its old command line");
  else throw new NotChecked("the daemon kept its command line, but `reload` may have sent it the values");
}

export const RELOAD_CHECKS: Checks = {
  [RULE]: needing("reload", async (bench) => {
    const { agent, resource, sibling = resource } = bench;
    const { values } = sibling;
    const names = Object.keys(values).filter((name) => !isDeepStrictEqual(values[name], resource.values[name]));
    if (names.length === 0) throw new NotChecked("no sibling gives other values");
    if (names.some((name) => agent.manifest.reloadable?.includes(name) === false))
      throw new NotChecked("the sibling's values need a restart");

    await bench.ensureRunning();
    try {
      await expectApplied(bench, resource.changedTo(sibling), `with another ${names.join(", ")}`);
    } finally {
      await bench.reset();
    }
  }),
};
