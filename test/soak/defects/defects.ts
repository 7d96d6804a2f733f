// `npm run soak -- defects`: judges the assessment and the drill by damaged files on a standby. See
// docs/internals/soaks.md.

import { availableParallelism } from "node:os";
import { numberOption, textOption } from "../../bench/options.ts";
import { SYSTEMD } from "../../lab/machines/systemd.ts";
import { requires } from "../../lab/requires.ts";
import { type Scope, withScope } from "../../scope.ts";
import { SERVICES, type Service } from "./services.ts";
import { describeTrial, summarize, type Trial } from "./summary.ts";
import { asError, runTrials, type Settings } from "./trials.ts";

const DEFECTS_PER_SERVICE = 8;
/** Several clusters share the machine, and a node is slow while it is traced. */
const DETECTION_MS = 3_000;
const PROGRAMS = {
  nginx: "nginx-light",
  haproxy: "haproxy",
  pg_ctlcluster: "postgresql",
  "redis-server": "redis-server",
  mosquitto: "mosquitto",
  strace: "strace",
  curl: "curl",
  openssl: "openssl",
  nft: "nftables",
};

/** Takes services from the queue until it is empty. */
async function runLane(scope: Scope, queue: Service[], settings: Settings): Promise<Trial[]> {
  const trials: Trial[] = [];
  const record = (trial: Trial): void => {
    console.log(describeTrial(trial));
    trials.push(trial);
  };

  for (let service = queue.shift(); service !== undefined; service = queue.shift()) {
    try {
      for await (const trial of runTrials(scope, service, settings)) record(trial);
    } catch (error) {
      record({ service: service.name, outcome: asError(error) });
    }
  }
  return trials;
}

export async function defects(options: readonly string[]): Promise<boolean> {
  const names = SERVICES.map(({ name }) => name);
  const only = textOption(options, "only")?.split(",") ?? names;
  const obstacle = only.every((name) => names.includes(name))
    ? requires(...SYSTEMD, "overlays", PROGRAMS)
    : `--only takes ${names.join(", ")}`;
  if (obstacle) {
    console.error(`This campaign cannot run: ${obstacle}.`);
    return false;
  }

  const settings = {
    seed: numberOption(options, "seed", 1),
    defectsPerService: numberOption(options, "each", DEFECTS_PER_SERVICE),
    files: new RegExp(textOption(options, "files") ?? ""),
    detectionMs: numberOption(options, "detection-ms", DETECTION_MS),
    isListing: options.includes("--list"),
  };
  const queue = SERVICES.filter(({ name }) => only.includes(name));
  const length = numberOption(options, "parallel", availableParallelism() + 1);
  const lanes = await withScope((scope) => Promise.all(Array.from({ length }, () => runLane(scope, queue, settings))));

  const { hasPassed, text } = summarize(lanes.flat());
  console.log(`\n${text}`);
  return hasPassed;
}
