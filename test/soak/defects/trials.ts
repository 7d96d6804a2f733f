// The trials of one service: first the healthy cluster, then each defect.

import assert from "node:assert/strict";
import { Random } from "../../../runtime/sim/random.ts";
import type { Scope } from "../../scope.ts";
import { assess, awaitReadiness, doctorFindings, drill } from "./operator.ts";
import { type Defect, inject, shuffledDefects, traceFiles } from "./sample.ts";
import type { Service } from "./services.ts";
import { Site } from "./site.ts";
import type { Outcome, Trial } from "./summary.ts";

export interface Settings {
  readonly seed: number;
  readonly defectsPerService: number;
  /** Selects among the traced files. */
  readonly files: RegExp;
  readonly detectionMs: number;
  /** Prints the traced files. */
  readonly isListing: boolean;
}

export async function* runTrials(scope: Scope, service: Service, settings: Settings): AsyncGenerator<Trial> {
  const { name } = service;
  const site = await Site.create(scope, service, settings.detectionMs);
  try {
    const labFindings = await doctorFindings(site, site.cluster.node("n1"));
    await service.install(site.cluster, scope);
    await awaitReadiness(site);
    await site.save();

    await site.restore();
    const paths = await traceFiles(site);
    console.log([`${name} opens ${paths.length} files`, ...(settings.isListing ? paths : [])].join("\n  "));
    yield { service: name, outcome: await tryHealthy(site, labFindings).catch(asError) };

    const selected = paths.filter((path) => settings.files.test(path));
    const queue = shuffledDefects(selected, new Random(`${settings.seed}/${name}`));
    for (let count = 0; count < settings.defectsPerService; count += 1) {
      await reset(site);
      const defect = await injectNext(site, queue);
      if (defect === undefined) break;
      yield { service: name, defect, outcome: await tryDefect(site, defect, labFindings).catch(asError) };
    }
  } finally {
    await site.powerOff();
  }
}

export function asError(error: unknown): { readonly error: string } {
  return { error: String(error) };
}

async function reset(site: Site): Promise<void> {
  await site.restore();
  await site.startService();
  await awaitReadiness(site);
}

async function injectNext(site: Site, queue: Defect[]): Promise<Defect | undefined> {
  for (let defect = queue.shift(); defect !== undefined; defect = queue.shift())
    if (await inject(site, defect)) return defect;
  return undefined;
}

async function tryHealthy(site: Site, labFindings: readonly string[]): Promise<Outcome> {
  await awaitReadiness(site);
  const assessment = await assess(site, labFindings);
  const drilled = await drill(site);

  await awaitReadiness(site);
  return { assessment, drill: drilled, ...(await site.failOver()) };
}

async function tryDefect(site: Site, defect: Defect, labFindings: readonly string[]): Promise<Outcome> {
  const outcome = { assessment: await assess(site, labFindings), ...(await site.failOver()) };
  if (outcome.clientError === undefined) return outcome;

  // A drill restarts the standby's service, which can repair a defect or make it worse. So it gets a boot of its own.
  await reset(site);
  assert.ok(await inject(site, defect), `${defect.path} is absent or empty after this boot.`);
  return { ...outcome, drill: await drill(site) };
}
