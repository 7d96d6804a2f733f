// Scenarios for `$` under `permissions.shell`.

import assert from "node:assert/strict";
import { defineResourceAgent, Type } from "systole/sdk";

export default defineResourceAgent({
  name: "shell-plugin",
  summary: "Scenarios for scripts",
  parameters: Type.Object({ scenario: Type.String(), directory: Type.String() }),
  permissions: { shell: true },
  async monitor({ $, params }) {
    const value = "'; $(exit 1) \" *";
    await $`cd ${params.directory} && printf '[%s]' ${value} '${value}' "${value}" > out`;
    assert.equal(await $`cat ${params.directory}/out`.text(), `[${value}]`.repeat(3));
    assert.equal(await $`(exit 3) | cat; true`.exitCode, 3);
    return "running";
  },
  async start() {},
  async stop() {},
});
