// Tests the preflight of a container's image. `stateOf` fakes the exit code of `podman image exists`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkPodmanImage } from "../../../../runtime/plugin-host/classes/podman-image.ts";

async function stateOf(type: string, image: string, code: number): Promise<string> {
  const resource = { id: "web-podman-0", class: "ocf", provider: "heartbeat", type };
  const result = await checkPodmanImage({ resource, parameters: { image } }, async () => ({
    code,
    stdout: "",
    stderr: "",
  }));
  return result === "ready" ? result : "unknown" in result ? "unknown" : "not-ready";
}

test("an image is ready only if the node has it, and not ready only if no registry can have it", async () => {
  assert.equal(await stateOf("podman", "localhost/web:1", 0), "ready");
  assert.equal(await stateOf("podman", "localhost/web:1", 1), "not-ready");
  assert.equal(await stateOf("podman", "registry.example/web:1", 1), "unknown");
  assert.equal(await stateOf("podman", "localhost/web:1", 125), "unknown");
  assert.equal(await stateOf("VirtualDomain", "localhost/web:1", 1), "ready");
});
