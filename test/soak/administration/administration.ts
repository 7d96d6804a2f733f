// `npm run soak -- administration`: a year on a Debian server. See docs/internals/soaks.md.

import { numberOption, numbersOption, textOption } from "../../bench/options.ts";
import { SYSTEMD } from "../../lab/machines/systemd.ts";
import { requires } from "../../lab/requires.ts";
import { withScope } from "../../scope.ts";
import { requiresPackages } from "./packages.ts";
import { coordinatesOf, DIMENSIONS, nameOf, ordered, TRIALS, type Trial } from "./plan.ts";
import { SERVICES } from "./services.ts";
import { Site } from "./site.ts";
import { type Result, runTrial } from "./trial.ts";

const DEFAULT_MINUTES = 60;

/** The value for a test's `skip` option. */
export function requiresServers(): string | false {
  const programs = { dpkg: "dpkg", nft: "nftables", "dbus-daemon": "dbus", pkill: "procps" };
  return requires(...SYSTEMD, "overlays", programs) || requiresPackages();
}

/** The findings of a trial, what led to them, and the command that repeats it. */
export function describeFindings(trial: Trial, { findings, story }: Result, flags: string): string {
  const selection = Object.entries(coordinatesOf(trial)).map(([dimension, value]) => `--${dimension} ${value}`);
  return [
    ...findings.map(({ code, text }) => `  ${code}: ${text}`),
    ...story.map((line) => `    ${line}`),
    `  To repeat it: npm run soak -- administration ${selection.join(" ")} ${flags}`.trimEnd(),
  ].join("\n");
}

export async function administration(options: readonly string[]): Promise<boolean> {
  const chosen = (dimension: string) => textOption(options, dimension)?.split(",");
  const known: [string, readonly string[]][] = Object.entries({ ...DIMENSIONS, beside: DIMENSIONS.services });
  const mistaken = known.find(([dimension, names]) => chosen(dimension)?.some((name) => !names.includes(name)));
  const selected = TRIALS.filter((trial) =>
    Object.entries(coordinatesOf(trial)).every(([dimension, value]) => chosen(dimension)?.includes(value) ?? true),
  );
  const obstacle =
    (mistaken && `--${mistaken[0]} takes ${mistaken[1].join(", ")}`) ||
    (selected.length === 0 && "no trial has all of these values") ||
    requiresServers();
  if (obstacle) {
    console.error(`This campaign cannot run: ${obstacle}.`);
    return false;
  }

  const trials = ordered(selected, numberOption(options, "seed", 1)).slice(
    0,
    numberOption(options, "trials", Infinity),
  );
  const isInstalled = (name: string) => chosen("beside")?.includes(name) ?? true;
  const services = SERVICES.filter((one) => isInstalled(one.name) || trials.some(({ service }) => service === one));
  const [monitorSeconds] = numbersOption(options, "monitor-seconds", []);
  const flags = ["beside", "monitor-seconds"].flatMap((name) => (chosen(name) ? [`--${name} ${chosen(name)}`] : []));

  const results = await withScope(async (scope) => {
    const site = await Site.create(scope, { services, trials, monitorSeconds });
    return await runTrials(site, trials, numberOption(options, "minutes", DEFAULT_MINUTES), flags.join(" "));
  });

  const codes = results.flatMap(({ findings }) => [...new Set(findings.map(({ code }) => code))]);
  const counts = [...new Set(codes)].map((code) => `, ${codes.filter((other) => other === code).length} ${code}`);
  const failed = results.filter(({ findings }) => findings.length > 0).length;
  console.log(`${results.length} of ${selected.length} trials, ${failed} with findings${counts.join("")}`);
  return failed === 0;
}

async function runTrials(site: Site, trials: readonly Trial[], minutes: number, flags: string): Promise<Result[]> {
  const results: Result[] = [];
  const deadlineMs = performance.now() + 60_000 * minutes;
  for (const trial of trials) {
    const startMs = performance.now();
    const result = await runTrial(site, trial);
    results.push(result);

    const hasPassed = result.findings.length === 0;
    console.log(
      `${hasPassed ? "ok" : "FINDING"} ${nameOf(trial)} (${Math.round((performance.now() - startMs) / 1_000)} s)`,
    );
    if (!hasPassed) console.log(describeFindings(trial, result, flags));

    if (trial === trials.at(-1) || performance.now() > deadlineMs) break;
    await site.repair(trial.service);
  }
  return results;
}
