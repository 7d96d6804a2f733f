// An earlier release as a black box that plans many CIBs in one process.

import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { formatXml, parseXml } from "../../../runtime/formats/xml.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";

export interface Moment {
  readonly cib: Element;
  readonly nowEpochSeconds: number;
}

/** Calls `onPlan` with the <transition_graph> for each moment. */
export async function planWithRelease<Item extends { readonly moment: Moment }>(
  program: string,
  items: readonly Item[],
  onPlan: (item: Item, graph: Element) => void,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "systole-plans-"));
  try {
    mkdirSync(join(directory, "cases"));
    const cases = items.map(({ moment }, index) => {
      writeFileSync(join(directory, `cases/${index}.xml`), formatXml(moment.cib));
      return [index, { args: ["-t", new Date(moment.nowEpochSeconds * 1000).toISOString().replace(".000", "")] }];
    });
    writeFileSync(join(directory, "index.json"), JSON.stringify({ cases: Object.fromEntries(cases) }));

    const args = [program, "simulate", "--batch", directory, "--out-dir", directory];
    await promisify(execFile)(process.execPath, args, { env: { ...process.env, TZ: "UTC" }, maxBuffer: Infinity });

    for (const [index, item] of items.entries())
      onPlan(item, parseXml(readFileSync(join(directory, `cases/${index}.exp`), "utf8")));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
