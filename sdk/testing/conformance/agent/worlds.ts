// Chooses the fake world of an agent's scenarios: the author's, and what the kit derives from the declarations.

import { createFakeWorld } from "../../fakes.ts";
import { withoutEvidence } from "../evidence.ts";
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

/** Resolves with the function that creates the world of each scenario. */
export async function worldFactoryOf(subject: Subject): Promise<() => AgentWorld> {
  const { spec, setup, params } = subject;
  const declared = declarationsOf(spec);
  const create = (): AgentWorld => setup.world?.() ?? createFakeWorld();
  if (declared === undefined) return create;

  if (setup.world === undefined || !(await startsIn(subject, create())))
    return () => withDeclaredFakes(declared, params, create());

  // This world works as it is. It may lack a file on purpose, if the agent's own `start` creates that.
  const addsFiles = declared.start === undefined && (setup.edition ?? 1) >= 3;
  return () => {
    const given = create();
    if (addsFiles) addDeclaredFiles(declared, params, given);
    return given;
  };
}
