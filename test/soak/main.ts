// `npm run soak -- NAME [OPTIONS]`: campaigns that are too long for `npm test`. Each prints one line of statistics, and
// exits with 1 if it found a violation.

import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = join(dirname(fileURLToPath(import.meta.url)), "../..");
const PROGRAM = join(ROOT, "dist/systole.mjs");
const KILLS = ["kill", "stop", "coordinator"] as const;
const DEFAULT_RUNS = 100;
const DEFAULT_SEEDS = 1_000;
const DEFAULT_CUTS = 1_000;
const DEFAULT_MUTATIONS = 1_000_000;

function option(options: readonly string[], name: string, otherwise: number): number {
  const at = options.indexOf(`--${name}`);
  return at < 0 ? otherwise : Number(options[at + 1]);
}

/** Runs the demo repeatedly, cycling through the failure modes. Prints the log of a failed run. */
function failover(options: readonly string[]): boolean {
  const runs = option(options, "runs", DEFAULT_RUNS);
  const worst: Record<string, number> = {};
  let failed = 0;
  for (let run = 1; run <= runs; run += 1) {
    const kill = KILLS[run % KILLS.length] ?? "kill";
    const { stdout, status } = spawnSync(process.execPath, [PROGRAM, "demo", "--once", "--kill", kill], {
      encoding: "utf8",
    });
    const last = stdout.trimEnd().split("\n").at(-1) ?? "";
    process.stdout.write(`${run}/${runs} ${last}\n`);
    if (status === 0) worst[kill] = Math.max(worst[kill] ?? 0, Number(JSON.parse(last).failoverMs));
    else {
      failed += 1;
      process.stdout.write(stdout);
    }
  }
  process.stdout.write(`${runs} runs, ${failed} failed, slowest failover in ms: ${JSON.stringify(worst)}\n`);
  return failed === 0;
}

/** Many seeds of the simulator. */
function simulation(options: readonly string[]): boolean {
  const seeds = option(options, "seeds", DEFAULT_SEEDS);
  const first = option(options, "seed", 1);
  const simulator = join(ROOT, "test/sim/main.ts");
  const args = ["--import", "tsx", simulator, "--seed", `${first}`, "--seeds", `${seeds}`];
  return spawnSync(process.execPath, args, { cwd: ROOT, stdio: "inherit" }).status === 0;
}

/** Starts real nodes on stores left by power cuts. */
async function cuts(options: readonly string[]): Promise<boolean> {
  const { powerCuts } = await import("./power-cuts.ts");
  const count = option(options, "cuts", DEFAULT_CUTS);
  const figures = await powerCuts({
    cuts: count,
    firstSeed: option(options, "seed", 1),
    together: option(options, "together", availableParallelism()),
    program: PROGRAM,
    onProblem: (problem) => process.stdout.write(`${problem}\n`),
    onProgress: (done) => {
      if (done % 50 === 0) process.stdout.write(`${done}/${count}\n`);
    },
  });
  const { byKind, acknowledged, problems } = figures;
  const found = `${figures.cuts} power cuts (${JSON.stringify(byKind)}), ${acknowledged} acknowledged changes looked for`;
  process.stdout.write(`${found}, ${problems.length} problems\n`);
  return problems.length === 0;
}

function testsPass(files: readonly string[], variables: Readonly<Record<string, string>>): boolean {
  const args = ["--import", "tsx", "--test", ...files.map((file) => join(ROOT, "test", `${file}.test.ts`))];
  const env = { ...process.env, ...variables };
  return spawnSync(process.execPath, args, { cwd: ROOT, env, stdio: "inherit" }).status === 0;
}

/** Fuzzes the network input of each backend that speaks another program's protocol. */
function mutations(options: readonly string[]): boolean {
  const messages = option(options, "messages", DEFAULT_MUTATIONS);
  return testsPass(["property/heartbeat", "property/corosync"], { SYSTOLE_MUTATIONS: `${messages}` });
}

/** Real Heartbeat daemons over each medium, with each digest. */
const heartbeat = (): boolean => testsPass(["interop/heartbeat"], { SYSTOLE_ALL_MEDIA: "1" });

/** Every bundled agent with its real service, with all rules. */
const conform = (): boolean => testsPass(["interop/real-service/agents"], { SYSTOLE_ALL_RULES: "1" });

interface Campaign {
  /** For the usage text. */
  readonly options: string;
  run(options: readonly string[]): boolean | Promise<boolean>;
}

const CAMPAIGNS: Readonly<Record<string, Campaign>> = {
  failover: { options: "[--runs N]", run: failover },
  simulation: { options: "[--seed FIRST] [--seeds N]", run: simulation },
  "power-cuts": { options: "[--cuts N] [--seed FIRST] [--together N]", run: cuts },
  mutations: { options: "[--messages N]", run: mutations },
  heartbeat: { options: "", run: heartbeat },
  conform: { options: "", run: conform },
  kits: {
    options: "[--list] [--seed N] [--mutants N] [--only ID,...] [--repeat] [--together N]",
    run: async (options) => (await import("./kits/kits.ts")).kits(options),
  },
  chaos: {
    options:
      "[--minutes N] [--nodes N] [--remotes N] [--seed N] [--loops N] [--round FIRST] [--faults NAME,...] [--lying-fence] [--keep]",
    run: async (options) => (await import("./chaos/chaos.ts")).chaos(options, PROGRAM),
  },
  endurance: {
    options: "[--minutes N] [--warm-up MINUTES] [--slowdown N] [--seed N] [--detection-ms N] [--snapshots] [--keep]",
    run: async (options) => (await import("./endurance/endurance.ts")).endurance(options),
  },
  databases: {
    options:
      "[--kind KIND] [--prefix DIRECTORY] [--minutes N] [--seed N] [--round FIRST] [--faults NAME,...] [--steps all|NAME,...] [--cut-percent N] [--nodes 2|3] [--settings NAME,...] [--detection-ms N] [--keep]",
    run: async (options) => (await import("./databases/databases.ts")).databases(options),
  },
  "front-ends": {
    options: "[--manager systole|pacemaker] [--chapter NAME]",
    run: async (options) => (await import("./front-ends/front-ends.ts")).frontEnds(options),
  },
  differential: {
    options:
      "[--seed FIRST] [--sequences N] [--steps N] [--together N] [--retries N] [--recordings DIRECTORY] [--resume]",
    run: async (options) => (await import("./differential/differential.ts")).differential(options),
  },
  machines: {
    options: "[--scenarios NAME,...] [--directory DIRECTORY] [--package FILE] [--keep] [--help]",
    run: async (options) => (await import("./machines/machines.ts")).machines(options),
  },
  routine: {
    options: "[--minutes N] [--seed N] [--only NAME,...] [--from-release] [--remote] [--keep]",
    run: async (options) => (await import("./routine/routine.ts")).routine(options),
  },
  output: {
    options: "[--calls TEXT] [--cache DIRECTORY] [--save DIRECTORY] [CASE...]",
    run: async (options) => (await import("./output.ts")).output(options),
  },
  predictions: {
    options: "[--runs N] [--seed FIRST] [--parallel N] [--detection-ms N] [--only PATTERN]",
    run: async (options) => (await import("./predictions/predictions.ts")).predictions(options),
  },
  defects: {
    options: "[--seed N] [--each N] [--only SERVICE,...] [--files PATTERN] [--parallel N] [--detection-ms N] [--list]",
    run: async (options) => (await import("./defects/defects.ts")).defects(options),
  },
  administration: {
    options:
      "[--services|--controls|--steps|--places|--phases|--beside NAME,...] [--seed N] [--trials N] [--minutes N] [--monitor-seconds N]",
    run: async (options) => (await import("./administration/administration.ts")).administration(options),
  },
  unattended: {
    options: "[--nodes 2|3] [--minutes N] [--seed N] [--faults NAME[+NAME],...] [--recovery-seconds N]",
    run: async (options) => (await import("./unattended/unattended.ts")).unattended(options),
  },
  pages: {
    options: "[--nodes 2|3] [--scenarios NAME,...]",
    run: async (options) => (await import("./unattended/pages.ts")).pages(options),
  },
  plans: {
    options: "[--families NAME,...] [--clusters N] [--seed FIRST] [--upgrade] [--show NAME,...]",
    run: async (options) => (await import("./plans/plans.ts")).plans(options),
  },
  crashes: {
    options: "[--workers N] [--only PATTERN] [--every N] [--seed N] [--replay CASE]",
    run: async (options) => (await import("../sim/procedures/crashes/crashes.ts")).crashes(options),
  },
  drills: {
    options: "[--only PATTERN] [--every N] [--seed N] [--trace]",
    run: async (options) => (await import("../sim/remote/drills/drills.ts")).drills(options),
  },
  hand: {
    options: "[--workers N] [--seed FIRST] [--seeds N] [--last-release] [--replay SEED]",
    run: async (options) => (await import("../sim/procedures/hand/hand.ts")).hand(options),
  },
  alone: {
    options: "[--workers N] [--seed FIRST] [--seeds N] [--shrink] [--replay CASE]",
    run: async (options) => (await import("../sim/procedures/alone/alone.ts")).alone(options),
  },
  procedures: {
    options:
      "[--workers N] [--only PATTERN] [--one-target] [--every N] [--minutes N] [--seed N] [--known] [--thorough] [--list] [--replay SEQUENCE [--trace]]",
    run: async (options) => (await import("../sim/procedures/procedures.ts")).procedures(options),
  },
};

const [name = "", ...options] = process.argv.slice(2);
const campaign = CAMPAIGNS[name];
if (campaign === undefined) {
  const list = Object.entries(CAMPAIGNS).map(([each, { options }]) => `  ${each.padEnd(12)} ${options}`.trimEnd());
  process.stderr.write(`usage: npm run soak -- NAME [OPTIONS]\n${list.join("\n")}\n`);
  process.exitCode = 64;
} else if (!["alone", "crashes", "drills", "hand", "plans", "procedures"].includes(name) && !existsSync(PROGRAM)) {
  process.stderr.write("There is no dist/systole.mjs to run. Build it first: npm run build\n");
  process.exitCode = 1;
} else {
  process.exitCode = (await campaign.run(options)) ? 0 : 1;
}
