// `npm run soak -- front-ends`: Debian's pcs, crmsh and ha_cluster_exporter on a live cluster of three nodes, under
// Systole and under Pacemaker.

import { parseArgs } from "node:util";
import { type Manager, Testbed } from "../../lab/testbed.ts";
import { withScope } from "../../scope.ts";
import { ADMINISTRATION } from "./administration.ts";
import { ANSIBLE, MONITORING } from "./automation.ts";
import type { Chapter } from "./checks.ts";
import { CRMSH } from "./crmsh.ts";
import { play, prepareCluster } from "./judge.ts";
import { PCS } from "./pcs.ts";
import { SYSTOLE } from "./systole.ts";
import { WALK_THROUGH } from "./walk-through.ts";

const CHAPTERS = [PCS, CRMSH, ANSIBLE, MONITORING, WALK_THROUGH, SYSTOLE, ADMINISTRATION];
const MANAGERS: readonly Manager[] = ["pacemaker", "systole"];

/** The slowest effect is a failover after the lab's detection timeout of 10 s. */
const EFFECT_TIMEOUT_MS = 45_000;

const say = (line: string) => process.stdout.write(`${line}\n`);

export async function frontEnds(args: readonly string[]): Promise<boolean> {
  const options = { manager: { type: "string" }, chapter: { type: "string", multiple: true } } as const;
  const { values } = parseArgs({ args: [...args], options });
  const managers = MANAGERS.filter((manager) => manager === (values.manager ?? manager));
  const chapters = CHAPTERS.filter(({ name }) => values.chapter?.includes(name) ?? true);
  if (managers.length === 0 || chapters.length < (values.chapter?.length ?? 0)) {
    say(`The managers are ${MANAGERS.join(", ")}. The chapters are ${CHAPTERS.map(({ name }) => name).join(", ")}.`);
    return false;
  }
  let faults = 0;
  for (const manager of managers) faults += await judge(manager, chapters);
  return faults === 0;
}

/** Resolves with the number of faults. */
function judge(manager: Manager, chapters: readonly Chapter[]): Promise<number> {
  return withScope(async (scope) => {
    const lab = await Testbed.start(scope, manager);
    await prepareCluster(lab);
    const figures: string[] = [];
    let faults = 0;
    for (const chapter of chapters.filter(({ systoleOnly }) => manager === "systole" || !systoleOnly)) {
      let worked = 0;
      for await (const { command, fault } of play(lab, chapter, EFFECT_TIMEOUT_MS)) {
        say(`${fault === undefined ? "ok    " : "FAILED"} ${command.split("\n")[0]}`);
        if (fault === undefined) worked += 1;
        else say(fault.replace(/^/gm, "       "));
      }
      faults += chapter.steps.length - worked;
      figures.push(`${chapter.name} ${worked} of ${chapter.steps.length}`);
    }
    say(`${manager}: ${figures.join(", ")}`);
    return faults;
  });
}
