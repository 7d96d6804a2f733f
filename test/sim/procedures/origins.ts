// Founds the cluster from which a sequence starts.

import { isPrimary } from "../operations/script.ts";
import { backUp, enterUnfencedMode, recover } from "./commands.ts";
import { rebuild, start, unplug } from "./machines.ts";
import { describeWait } from "./repair.ts";
import type { Sequence } from "./sequence.ts";
import { FIRST_EDITS, fileRules } from "./setup.ts";
import { PATIENCE_MS, type Site, Violation } from "./site.ts";

/** Afterwards the service runs, and there is a backup that lacks an acknowledged change. */
export function found(site: Site, { mode, origin }: Sequence, rules = fileRules(mode)): void {
  const nodes = site.installed;
  for (const { settings } of nodes) settings.rules = rules;
  start(nodes);
  site.wait(PATIENCE_MS, () => site.roster !== undefined && nodes.every(isPrimary));

  site.change(site.node(1), () => FIRST_EDITS);
  if (mode === "unfenced") enterUnfencedMode(site, site.node(1));
  expectRunning(site);
  backUp(site);
  site.write();
  if (origin === "healthy") return;

  site.log(`ORIGIN ${origin}`);
  if (origin === "restored") rebuild(site, nodes);
  else recoverLastNode(site);
  expectRunning(site);
}

/** The survivor has failed first and has the highest id, so that no mode lets it resume by itself. */
function recoverLastNode(site: Site): void {
  const survivor = site.node(site.installed.length);
  unplug([survivor]);
  site.settle();
  site.write();

  unplug(site.installed);
  start([survivor]);
  site.settle();
  recover(site, survivor);
}

function expectRunning(site: Site): void {
  site.settle();
  if (!site.isWhole || !site.write()) throw new Violation("origin", describeWait(site));
}
