// Chooses the fake world of an agent's scenarios: the author's, and what the kit derives from the declarations.

import { createFakeWorld, type FakeWorld } from "../../fakes.ts";
import { withoutEvidence } from "../evidence.ts";
import { timeoutMsOf } from "../timeouts.ts";
import { addDeclaredFiles, declarationsOf, withDeclaredFakes } from "./daemon-world.ts";
import { AgentHarness, type AgentHarnessOptions } from "./harness.ts";
import type { AgentWorld } from "./service.ts";

type Subject = Omit<AgentHarnessOptions, "fake">;

async function startsIn(subject: Subject, fake: AgentWorld): Promise<boolean> {
  const agent = new AgentHarness({ ...subject, fake });
  return await withoutEvidence(() => agent.start()).then(
    () => true,
    () => false,
  );
}

/**
 * Lengthens the fake world's default deadline to the agent's longest declared timeout, so that a fake may take that
 * long.
 */
function withDeclaredTimeouts({ spec }: Subject, given: AgentWorld): AgentWorld {
  const { start, stop, promote, demote } = spec.timeouts ?? {};
  const declared = [start, stop, promote, demote].filter((timeout) => timeout !== undefined);
  if (declared.length === 0) return given;

  const defaultTimeoutMs = Math.max(...declared.map(timeoutMsOf));
  const machine = "world" in given ? given.world : given;
  const context: FakeWorld["context"] = (params, options) => machine.context(params, { defaultTimeoutMs, ...options });
  return "world" in given ? { ...given, world: { ...machine, context } } : { ...machine, context };
}

/** Resolves with the function that creates the world of each scenario. */
export async function worldFactoryOf(subject: Subject): Promise<() => AgentWorld> {
  const { spec, setup, params } = subject;
  const declared = declarationsOf(spec);
  const create = (): AgentWorld => withDeclaredTimeouts(subject, setup.world?.() ?? createFakeWorld());
  if (declared === undefined) return create;

  if (setup.world === undefined || !(await startsIn(subject, create())))
    return () => withDeclaredFakes(declared, params, create());

  // The author's world works as it is, so at most the declared files are added. It may lack a file on purpose, if the
  // agent's own `start` creates that.
  return () => {
    const given = create();
    if (declared.start === undefined) addDeclaredFiles(declared, params, given);
    return given;
  };
}
