// Times every command and every view of the console once, on a configuration with groups, clones and constraints. The
// purpose is to find the outliers.

import { spawn } from "node:child_process";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { eventually } from "../eventually.ts";
import { type Cluster, dummy, PROGRAM } from "../lab/cluster.ts";
import { attempt } from "../lab/command.ts";
import { launchBrowser, openTab, show } from "../process/web/browser.ts";
import { ownCpuTimeMs } from "./processes.ts";

/** Shell commands after `systole`. Each change is undone by a later line. */
const COMMANDS = `status
status --json
status --check
doctor
doctor --json
what-if
what-if n2
explain --live
events
incident
availability
quorum
compare
fencing
report report.tar.gz
backup backup.tar.gz
upgrade check
resource list
resource show
resource show shop0
resource why app0
resource logs app0
constraint list
tag list
attribute get n2
property list
defaults list
alert list
ticket list
secret list
acl list
cib query >cib.xml
simulate --xml-file cib.xml
cib verify cib.xml
cib diff cib.xml
cib history
config export >cluster.ts
config plan cluster.ts
config apply cluster.ts
plugin list
plugin describe nginx
plugin verify
fence-device show
member list
remote list
log-level get
completion bash -- 'systole resource stop s'
resource create extra systole:dummy
resource update extra --param delay=1ms
resource stop extra
resource start extra
resource restart extra
resource move extra
resource clear extra
resource cleanup extra
constraint add extra never-on nodes where "#uname" ne n1
file set extra $PWD/owned.conf=/dev/null
file list
file get extra $PWD/owned.conf
constraint add extra with app0
resource delete extra
tag add shops shop0
tag remove shops
attribute set n2 rack 7
attribute delete n2 rack
property set batch-limit 500
property delete batch-limit
alert add pager systole:webhook --problems --to http://127.0.0.1:9
alert remove pager
maintenance on
maintenance off`.split("\n");

const VIEWS = ["resources", "resources/shop0", "nodes", "nodes/n2", "timeline", "changes", "what-if", "plugins", ""];

/** The nodes count as idle below this share of a core. */
const IDLE_SHARE = 0.05;
const IDLE_SAMPLE_MS = 250;
const LONGEST_AFTERMATH_MS = 10_000;

export interface Surveyed {
  readonly socket: string;
  /** Takes the files that the commands write. */
  readonly directory: string;
  readonly nodePids: readonly number[];
}

/** Sets of ten resources: a group with a location, a pair with constraints, and single ones. The first has a clone. */
export function variedConfiguration({ nodes }: Cluster, count: number): { resources: string; constraints: string } {
  // Monitors would blur the nodes' CPU time.
  const quiet = (...ids: string[]) => ids.map((id) => dummy(id, "1h")).join("");
  const sets = Array.from({ length: Math.ceil(count / 10) }, (_, at) => ({
    resources: [
      `<group id="shop${at}">${quiet(...["fs", "ip", "db", "web"].map((part) => `shop${at}-${part}`))}</group>`,
      quiet(...["app", "queue", "mail", "job", "task"].map((name) => `${name}${at}`)),
      at === 0 ? `<clone id="caches">${quiet("cache")}</clone>` : quiet(`cache${at}`),
    ],
    constraints: [
      `<rsc_location id="home${at}" rsc="shop${at}" node="${nodes[at % nodes.length]?.name}" score="50"/>`,
      `<rsc_colocation id="with${at}" rsc="app${at}" with-rsc="queue${at}" score="INFINITY"/>`,
      `<rsc_order id="after${at}" first="queue${at}" then="app${at}"/>`,
    ],
  }));
  return {
    resources: sets.flatMap((set) => set.resources).join(""),
    constraints: sets.flatMap((set) => set.constraints).join(""),
  };
}

/** Prints a row. `work` returns the CPU time of its client. The nodes' time lasts until they are idle again. */
async function printRow(name: string, { nodePids }: Surveyed, work: () => Promise<[clientMs: number, note: string]>) {
  const nodesMs = () => nodePids.reduce((sum, pid) => sum + ownCpuTimeMs(pid), 0);
  const [beforeMs, beganMs] = [nodesMs(), performance.now()];
  const [clientMs, note] = await work();
  const endedMs = performance.now();

  let afterMs = nodesMs();
  while (performance.now() - endedMs < LONGEST_AFTERMATH_MS) {
    await wait(IDLE_SAMPLE_MS);
    const laterMs = nodesMs();
    if (laterMs - afterMs < IDLE_SHARE * IDLE_SAMPLE_MS * nodePids.length) break;
    afterMs = laterMs;
  }
  const cells = [endedMs - beganMs, clientMs, afterMs - beforeMs].map((ms) => ms.toFixed(0).padStart(9));
  process.stdout.write(`${name.slice(0, 40).padEnd(40)}${cells.join("")} ${note}\n`);
}

export async function surveyCommands(site: Surveyed): Promise<void> {
  const env = { PATH: process.env["PATH"], HOME: site.directory, SYSTOLE_SOCKET: site.socket };
  for (const command of COMMANDS) {
    const script = `TIMEFORMAT='%3U %3S'; time "${process.execPath}" "${PROGRAM}" >/dev/null ${command}`;
    await printRow(command, site, async () => {
      const { code, err } = await attempt(["bash", "-c", script], { cwd: site.directory, env });
      const lines = err.trim().split("\n");
      const [user = 0, system = 0] = (lines.pop() ?? "").split(" ").map(Number);
      return [(user + system) * 1_000, code === 0 ? "" : `exit code ${code} ${lines[0] ?? ""}`];
    });
  }
}

/** The client's time is that of the server. The browser's shows in the elapsed time. */
export async function surveyViews(site: Surveyed): Promise<void> {
  const flags = ["--socket", site.socket, "--dir", join(site.directory, "web")];
  const server = spawn(process.execPath, [PROGRAM, "web", "--listen", "127.0.0.1:0", ...flags]);
  let output = "";
  for (const stream of [server.stdout, server.stderr])
    stream.setEncoding("utf8").on("data", (text: string) => {
      output += text;
    });
  const link = await eventually(() => /(http:\S+#token=\S+)\s/.exec(output)?.[1], "the login link");
  const browser = await launchBrowser();
  try {
    const { page } = await openTab(browser, link);
    await show(page, "");
    for (const view of VIEWS)
      await printRow(`view #/${view}`, site, async () => {
        const beforeMs = ownCpuTimeMs(server.pid);
        await show(page, view);
        return [ownCpuTimeMs(server.pid) - beforeMs, ""];
      });
  } finally {
    await browser.close();
    server.kill("SIGKILL");
  }
}
