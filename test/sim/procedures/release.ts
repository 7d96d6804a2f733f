// The state machines of the last release, bundled from the git history.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { LATEST_RELEASE } from "../../releases.ts";
import { ROOT } from "../../runner/suites.ts";

/** Exports a `Release` (site.ts). */
const ENTRY = `
  import { createMessageCodec } from "./runtime/protocol/codec-message.ts";
  import { createNode as create } from "./runtime/services/node.ts";
  import { schedule } from "./runtime/services/scheduler/schedule.ts";
  import { createValidator, quorumUnder } from "./runtime/services/validation.ts";

  export { restoredSnapshot } from "./runtime/model/restore.ts";
  export { Dispatcher } from "./runtime/services/start-records/dispatcher.ts";
  export { StartRecords } from "./runtime/services/start-records/records.ts";
  export { DaemonProcess } from "./runtime/sim/daemon-process.ts";
  export { Process } from "./runtime/sim/process.ts";
  export const codec = createMessageCodec();

  export function createNode(config, settings, initial) {
    const kernel = {
      hash: config.kernel.hash,
      quorum: (cib) => quorumUnder(cib, settings),
      validateConfiguration: createValidator(settings),
    };
    return create({ ...config, kernel, schedule }, initial);
  }
`;

/** The bundle exists until `use` has ended. */
export async function withRelease<Result>(use: (bundle: string) => Promise<Result>): Promise<Result> {
  const directory = mkdtempSync(join(tmpdir(), "systole-procedures-"));
  const archive = join(directory, "source.tar");
  const bundle = join(directory, "release.mjs");

  try {
    execFileSync("git", ["archive", "--output", archive, LATEST_RELEASE, "runtime", "sdk"], { cwd: ROOT });
    execFileSync("tar", ["-xf", archive, "-C", directory]);
    await build({
      stdin: { contents: ENTRY, resolveDir: directory },
      nodePaths: [join(ROOT, "node_modules")],
      outfile: bundle,
      bundle: true,
      platform: "node",
      format: "esm",
      target: "node20",
      logLevel: "error",
    });
    return await use(bundle);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
