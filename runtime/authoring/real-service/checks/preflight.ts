// Checks that compare the result of `preflight` with what `start` does next.

import { statSync } from "node:fs";
import { NotChecked } from "../../../../sdk/testing/conformance/finding.ts";
import { type Checks, needing, violation } from "../bench.ts";
import { serviceFiles, withoutFiles } from "./files.ts";

export const PREFLIGHT_CHECKS: Checks = {
  "preflight-says-ready": needing("preflight", async (bench) => {
    await bench.ensureStopped();
    const result = await bench.resource.preflight();
    await bench.ensureRunning();

    if (result === "ready") return;
    if ("unknown" in result) throw new NotChecked(`its result is unknown: ${result.unknown}`);
    throw violation("preflight-says-ready", "where `start` works", `\`preflight\` was not ready: ${result.notReady}`);
  }),

  "preflight-sees-a-lack": needing("preflight", async (bench) => {
    const { resource } = bench;
    await bench.ensureRunning();
    await bench.ensureStopped();
    if ((await resource.preflight()) !== "ready") throw new NotChecked("it is not ready even with all files");

    // An agent need not know what a free-form argument means. A directory may hold more than the service's files.
    const named = serviceFiles(bench).filter(
      (path) => Object.values(resource.values).includes(path) && statSync(path, { throwIfNoEntry: false })?.isFile(),
    );
    await withoutFiles(named, async (when) => {
      if ((await resource.preflight()) !== "ready") return;

      const failure = await resource.operate("start");
      if (failure !== undefined)
        throw violation("preflight-sees-a-lack", when, `\`preflight\` returned "ready", and ${failure}`);
      await bench.ensureStopped();
      throw new NotChecked(`\`start\` works ${when}`);
    });
  }),
};
